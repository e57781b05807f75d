/** A guest whose disk is a volume in a shared volume group, with GFS2 on another volume. */
import { defineSharedScenarios } from './shared-scenarios.ts';

defineSharedScenarios('clvm');
