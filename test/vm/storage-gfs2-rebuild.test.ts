import { defineStorageScenarios } from './storage-scenarios.ts';

defineStorageScenarios('gfs2', ['attach', 'rebuild']);
