import { defineStorageScenarios } from './storage-scenarios.ts';

defineStorageScenarios('gfs2', ['grow', 'backup', 'clone', 'remove']);
