/** Loads the drivers through which a host feeds the timer of its BMC. No driver is ever unloaded or blacklisted. */
import type { Millis, Shell } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { canReadTimer } from '#src/fencing/agents/device-list.ts';
import { failureOf, type HostWatchdogs } from './inventory.ts';

export const DRIVER = 'ipmi_devintf';
export const LOAD_FILE = '/etc/modules-load.d/picket-ipmi.conf';

export interface Obstacle {
  readonly why: string;
  readonly remedy?: string;
}

const WITHIN: Millis = 120_000;

/** Returns the reason why the host cannot use the driver. A timer that is in use is never touched. */
export function findObstacle(host: HostWatchdogs, node: Pick<NodeConfig, 'fence'>): Obstacle | undefined {
  if (!host.hasBmc) return { why: 'it has no local BMC (/dev/ipmi0)' };
  if (!canReadTimer(node))
    return { why: 'its fence agent cannot read the timer, which requires fence_ipmi without ipmitool' };
  if (host.isBmcTimerInUse)
    return {
      why: 'another program or the firmware uses the BMC timer as a watchdog',
      remedy: 'stop and disable that program, such as bmc-watchdog or a vendor agent',
    };
  return undefined;
}

/** Loads the driver and verifies its device, without opening it. Resolves with the reason if that fails. */
export function loadDriver(shell: Shell): Promise<string | undefined> {
  return attempt(
    shell,
    `[ -c /dev/ipmi0 ] || { modprobe -a ipmi_si ${DRIVER}; udevadm settle --timeout=10 || :; }
[ -c /dev/ipmi0 ] || { echo 'the IPMI drivers did not create /dev/ipmi0; see dmesg'; exit 1; }`,
  );
}

/** Loads the driver at every boot, with ipmi_si if the BMC needs it. Resolves with the reason if that fails. */
export function persistDriver(shell: Shell): Promise<string | undefined> {
  return attempt(
    shell,
    `umask 022
mkdir -p /etc/modules-load.d
add() { grep -qsxF "$1" ${LOAD_FILE} || echo "$1" >>${LOAD_FILE}; }
if ls /sys/bus/*/drivers/ipmi_si/*/driver >/dev/null 2>&1; then add ipmi_si; fi
add ${DRIVER}
sync`,
  );
}

function attempt(shell: Shell, script: string): Promise<string | undefined> {
  return failureOf(shell, `exec 2>&1\nset -e\n${script}`, WITHIN);
}
