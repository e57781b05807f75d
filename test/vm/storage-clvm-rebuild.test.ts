import { defineStorageScenarios } from './storage-scenarios.ts';

defineStorageScenarios('clvm', ['attach', 'rebuild']);
