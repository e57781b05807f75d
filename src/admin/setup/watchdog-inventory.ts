/** The part of a host's inventory that describes its BMC and the timer in it. */
import { LOCAL_BMCS } from '#src/fencing/drivers/select.ts';

export interface HostWatchdogs {
  /** Whether the host has an IPMI device, or its firmware lists a BMC whose drivers are not loaded. */
  readonly hasBmc: boolean;
  /** Whether the BMC timer is running with an action. */
  readonly isBmcTimerInUse: boolean;
}

/** SMBIOS describes the interface to the BMC in a structure of type 38. */
const HAS_BMC = [
  ...LOCAL_BMCS.map(({ address }) => address.condition),
  '[ -d /sys/firmware/dmi/entries/38-0 ]',
];

/** Uses the `part` function of the inventory script. */
export const WATCHDOG_PARTS = `if ${HAS_BMC.join(' || ')}; then
  part local-bmc echo yes
  part bmc-timer ipmitool mc watchdog get
fi`;

/** `lines` returns the nonempty lines of a part. */
export function parseWatchdogs(lines: (part: string) => readonly string[]): HostWatchdogs {
  const timer = lines('bmc-timer').join('\n');
  return {
    hasBmc: lines('local-bmc').length > 0,
    isBmcTimerInUse:
      /^Watchdog Timer Is:\s*Started/m.test(timer) && !/^Watchdog Timer Actions?:\s*No action/m.test(timer),
  };
}
