/** The upgrade of the recommended setup from version 0.2.0. */
import { upgradeTests } from './upgrade-scenario.ts';

upgradeTests({ commit: '9313c084', version: '0.2.0', recommended: true });
