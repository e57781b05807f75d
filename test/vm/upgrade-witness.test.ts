/** The upgrade of the recommended setup from version 0.2.0. */
import { upgradeTests } from './upgrade-scenario.ts';

upgradeTests({ commit: '2bf7addc', version: '0.3.0', recommended: true });
