/** The grammar of `<watchdog>`, which resets an unhealthy node, and of `<bmc_timer>`. */

import { HOUR, SECOND } from '#src/base/duration.ts';
import { element, may, PATH, time } from './rules.ts';

export const IPMI_DEVICE = '/dev/ipmi0';

/** The BMC timer is used only as evidence of a crash. */
export const BMC_TIMER = element({
  device: may(PATH),
});

export const WATCHDOG = element({
  device: may(PATH),
  timeout: may(time(2 * SECOND, HOUR)),
  lease: may(time(SECOND, HOUR)),
});
