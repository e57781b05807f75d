/** The facts that the coordinator accepts from each member about itself. */

import type { Fact } from '#src/cluster/base/fact.ts';
import { DEVICES } from './device-records.ts';
import { COPIES } from './drbd-records.ts';
import { FITNESS } from './fitness-records.ts';
import { HEALTH } from './health-records.ts';
import { MEMORY } from './memory-records.ts';
import { PREREQUISITES } from './prerequisite-records.ts';
import { TRIALS } from './trial-records.ts';
import { OWN_WARNINGS } from './warning-records.ts';
import { WATCHDOG } from './watchdog-terms.ts';

/** The types of the values are erased, so a value may be passed to a fact only if it conforms to that fact's schema. */
export const FACTS = [
  HEALTH,
  PREREQUISITES,
  MEMORY,
  DEVICES,
  WATCHDOG,
  COPIES,
  OWN_WARNINGS,
  FITNESS,
  TRIALS,
] as readonly object[] as readonly Fact<unknown>[];
