/** The part of a host's inventory that describes its watchdogs. No device is opened, because that would start it. */
import { LOCAL_BMCS } from '#src/fencing/drivers/select.ts';

export interface HostWatchdogs {
  /** Whether the host has an IPMI device, or its firmware lists a BMC whose drivers are not loaded. */
  readonly hasBmc: boolean;
  /** Whether ipmi_watchdog provides /dev/watchdog. */
  readonly isBmcDevice: boolean;
  /** Whether another driver provides /dev/watchdog. */
  readonly hasOtherWatchdog: boolean;
  /** Whether the BMC timer is running with an action. */
  readonly isBmcTimerInUse: boolean;
  /** With RuntimeWatchdogSec, systemd takes the device as soon as there is one. */
  readonly isUsedBySystemd: boolean;
  /** The configured options of ipmi_watchdog. */
  readonly moduleOptions: string;
}

/** A shell condition. Any other driver that provides /dev/watchdog also has watchdog0. */
export const IS_BMC_DEVICE =
  '[ -d /sys/module/ipmi_watchdog ] && [ -c /dev/watchdog ] && [ ! -e /sys/class/watchdog/watchdog0 ]';

/** SMBIOS describes the interface to the BMC in a structure of type 38. */
const HAS_BMC = [
  ...LOCAL_BMCS.map(({ address }) => address.condition),
  '[ -d /sys/firmware/dmi/entries/38-0 ]',
];

/** Uses the `part` function of the inventory script. */
export const WATCHDOG_PARTS = `if ${HAS_BMC.join(' || ')}; then
  part local-bmc echo yes
  ${IS_BMC_DEVICE} && part bmc-device echo yes
  [ -e /sys/class/watchdog/watchdog0 ] && part other-watchdog echo yes
  part bmc-timer ipmitool mc watchdog get
  part systemd-watchdog systemctl show --property RuntimeWatchdogUSec --value
  part watchdog-options sh -c 'modprobe --showconfig | grep "^options ipmi_watchdog "'
fi`;

/** `lines` returns the nonempty lines of a part. */
export function parseWatchdogs(lines: (part: string) => readonly string[]): HostWatchdogs {
  const timer = lines('bmc-timer').join('\n');
  return {
    hasBmc: lines('local-bmc').length > 0,
    isBmcDevice: lines('bmc-device').length > 0,
    hasOtherWatchdog: lines('other-watchdog').length > 0,
    isBmcTimerInUse:
      /^Watchdog Timer Is:\s*Started/m.test(timer) && !/^Watchdog Timer Actions?:\s*No action/m.test(timer),
    isUsedBySystemd: lines('systemd-watchdog').some((value) => value !== '0'),
    moduleOptions: lines('watchdog-options').join(' '),
  };
}
