/** The hosts of a shared volume group with GFS2 are reset and rebooted. */
import { defineSharedScenarios } from './shared-scenarios.ts';

defineSharedScenarios('clvm', ['reset', 'reboot']);
