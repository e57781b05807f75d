/** The upgrade of two hosts alone from version 0.1.0. */
import { upgradeTests } from './upgrade-scenario.ts';

upgradeTests({ commit: '2bf7addc', version: '0.3.0', recommended: false });
