/** The grammar of `<bmc_timer>`: the BMC timer, used only as evidence of a crash. */
import { element, may, PATH } from './rules.ts';

export const IPMI_DEVICE = '/dev/ipmi0';

export const BMC_TIMER = element({
  device: may(
    PATH,
    "The kernel's IPMI device in /dev on each node, which `ipmi_devintf` provides.",
    IPMI_DEVICE,
  ),
});
