/** The grammar of `<watchdog>`, which resets an unhealthy node, and of `<bmc_timer>`. */
import { element, may, PATH, time } from './rules.ts';

export const IPMI_DEVICE = '/dev/ipmi0';

/** The BMC timer is used only as evidence of a crash. */
export const BMC_TIMER = element({
  device: may(
    PATH,
    "The kernel's IPMI device in /dev on each node, which `ipmi_devintf` provides.",
    IPMI_DEVICE,
  ),
});

const SECOND = 1000;
const HOUR = 3600 * SECOND;

export const WATCHDOG = element({
  device: may(PATH, 'The watchdog device on each node.', '/dev/watchdog'),
  timeout: may(
    time(2 * SECOND, HOUR),
    'The node is reset if its watchdog is not fed for this long. Must be a whole number of seconds.',
    '5s if `lease` has its default of 8s, otherwise 10s',
  ),
  lease: may(
    time(SECOND, HOUR),
    'How long a separate process keeps feeding the watchdog after a majority last acknowledged the node. The node survives a daemon stall or a network outage of almost `lease` + `timeout`, and the method `self` takes `lease` + 3 × `timeout`. Without a lease, the daemon itself feeds the watchdog, for `deadtime` + `no_quorum_grace`.',
    '8s, or none if `timeout` is set, or if `deadtime` or `no_quorum_grace` exceeds 10s',
  ),
});
