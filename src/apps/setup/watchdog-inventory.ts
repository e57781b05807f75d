/** The part of a host's inventory that describes its watchdogs. No device is opened, because that would start it. */
import { oneLine } from '#src/config/safe-text.ts';
import { LOCAL_BMCS } from '#src/fencing/drivers/select.ts';

export interface HostWatchdogs {
  readonly hasBmc: boolean;
  /** Whether ipmi_watchdog provides /dev/watchdog. */
  readonly isBmcDevice: boolean;
  readonly isBmcTimerRunning: boolean;
  /** The watchdogs of all other drivers. `module` is empty if it is unknown. */
  readonly others: readonly {
    readonly identity: string;
    readonly module: string;
    readonly isIdle: boolean;
  }[];
  /** The programs that have a watchdog open. */
  readonly holders: readonly string[];
  /** With RuntimeWatchdogSec, systemd takes the device as soon as there is one. */
  readonly isUsedBySystemd: boolean;
  /** The configured options of ipmi_watchdog. */
  readonly moduleOptions: string;
}

/** A shell condition. Any other driver that provides /dev/watchdog also has watchdog0. */
export const IS_BMC_DEVICE =
  '[ -d /sys/module/ipmi_watchdog ] && [ -c /dev/watchdog ] && [ ! -e /sys/class/watchdog/watchdog0 ]';

/** Uses the `part` function of the inventory script. */
export const WATCHDOG_PARTS = `if ${LOCAL_BMCS.map(({ address }) => address.condition).join(' || ')}; then
  part local-bmc echo yes
  ${IS_BMC_DEVICE} && part bmc-device echo yes
  part bmc-timer ipmitool mc watchdog get
  part watchdogs sh -c 'for one in /sys/class/watchdog/watchdog*; do
    [ ! -e $one ] || echo "$(cat $one/state):$(basename "$(readlink $one/device/driver/module)"):$(cat $one/identity)"
  done'
  part watchdog-holders sh -c 'find /proc/[0-9]*/fd -lname "/dev/watchdog*" | while read -r fd; do cat "\${fd%/fd/*}/comm"; done'
  part systemd-watchdog systemctl show --property RuntimeWatchdogUSec --value
  part watchdog-options sh -c 'modprobe --showconfig | grep "^options ipmi_watchdog "'
fi`;

/** `lines` returns the nonempty lines of a part. */
export function parseWatchdogs(lines: (part: string) => readonly string[]): HostWatchdogs {
  return {
    hasBmc: lines('local-bmc').length > 0,
    isBmcDevice: lines('bmc-device').length > 0,
    isBmcTimerRunning: lines('bmc-timer').some((line) => /^Watchdog Timer Is:\s*Started/.test(line)),
    others: lines('watchdogs').map((line) => {
      const [state, module = '', ...identity] = oneLine(line).split(':');
      return { identity: identity.join(':') || 'unknown', module, isIdle: state === 'inactive' };
    }),
    holders: lines('watchdog-holders').map(oneLine),
    isUsedBySystemd: lines('systemd-watchdog').some((value) => value !== '0'),
    moduleOptions: lines('watchdog-options').join(' '),
  };
}
