/** The hosts of a shared volume group with GFS2 lose their replication cable, and their power. */
import { defineSharedScenarios } from './shared-scenarios.ts';

defineSharedScenarios('clvm', ['cable', 'outage', 'shutdown']);
