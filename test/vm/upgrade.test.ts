/** The upgrade of two hosts alone from version 0.1.0. */
import { upgradeTests } from './upgrade-scenario.ts';

upgradeTests({ commit: 'd5b010b7', version: '0.1.0', recommended: false });
