/** A guest whose disk is a file on GFS2, directly on DRBD. */
import { defineSharedScenarios } from './shared-scenarios.ts';

defineSharedScenarios('gfs2', ['migration', 'power loss', 'withdrawal']);
