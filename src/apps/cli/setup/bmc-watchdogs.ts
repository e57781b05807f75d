/** Sets up the BMC watchdogs for `picket init` and `picket node add`, on all of the given hosts or on none. */
import {
  BLACKLIST_FILE,
  LOAD_FILE,
  loadWatchdog,
  type Obstacle,
  persistWatchdog,
  planWatchdog,
  unloadWatchdog,
  type WatchdogChange,
} from '#src/apps/setup/bmc-watchdog.ts';
import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';
import { oneLine } from '#src/config/safe-text.ts';
import type { Shell } from '#src/host/ports.ts';
import type { SetupHost } from './hosts.ts';

export interface HostChange extends WatchdogChange {
  readonly name: string;
  readonly shell: Shell;
}

type Report = (text: string) => void;

const LATER = 'To set it up later, see docs/failover-time.md.';

/** Whether a host that joins this cluster should feed the watchdog of its BMC, as one of the `members` does. */
export function usesBmcWatchdog(
  { watchdog }: ClusterConfig,
  members: readonly Pick<SetupHost, 'inventory'>[],
): boolean {
  return (
    watchdog?.device === '/dev/watchdog' &&
    members.some(({ inventory }) => inventory?.watchdogs.isBmcDevice === true)
  );
}

/** Reports and returns the changes, or reports the obstacles and returns no changes. Nothing is modified. */
export function planBmcWatchdogs(
  config: ClusterConfig,
  hosts: readonly SetupHost[],
  report: Report,
): readonly HostChange[] {
  const plans = hosts.map((host) => ({
    name: host.name,
    ...planHost(host, findNode(config.nodes, host.name)),
  }));
  const obstacles = plans.filter((plan) => 'why' in plan);
  const changes = plans.filter((plan) => 'shell' in plan);
  if (obstacles.length > 0) {
    report('The BMC watchdog will not be set up, so a crashed host is detected only after deadtime:');
    for (const { name, why, remedy } of obstacles)
      report(`  ${name}: ${why}${remedy === undefined ? '' : `. Fix: ${remedy}`}`);
    report(`  ${LATER}`);
    return [];
  }
  report(
    'The BMC watchdog lets the other nodes detect a crashed host within about 2 s. It needs these changes:',
  );
  for (const { name, loads, replaces } of changes) {
    if (replaces.length > 0)
      report(`  ${name}: unload the unused ${listed(replaces)}, and blacklist it in ${BLACKLIST_FILE}`);
    report(`  ${name}: load ipmi_watchdog ${loads ? 'now and ' : ''}at every boot (${LOAD_FILE})`);
  }
  return changes;
}

function planHost(
  { inventory, shell }: SetupHost,
  node: NodeConfig | undefined,
): Obstacle | Omit<HostChange, 'name'> {
  if (shell === undefined || inventory === undefined || node === undefined)
    return { why: 'it cannot be inspected without an SSH login as root' };
  const plan = planWatchdog(inventory.watchdogs, node);
  return 'why' in plan ? plan : { ...plan, shell };
}

/** Returns whether every host now has the device. Otherwise the previous drivers are restored on all hosts. */
export async function applyBmcWatchdogs(changes: readonly HostChange[], report: Report): Promise<boolean> {
  for (const [index, change] of changes.entries()) {
    const why = await loadWatchdog(change.shell, change);
    if (why === undefined) continue;
    report(`Cannot set up the BMC watchdog of ${change.name}: ${oneLine(why)}. ${LATER}`);
    for (const done of changes.slice(0, index + 1)) {
      const failure = await unloadWatchdog(done.shell, done);
      if (failure !== undefined)
        report(
          `Cannot restore the watchdog drivers of ${done.name} before its next boot: ${oneLine(failure)}`,
        );
    }
    return false;
  }
  for (const change of changes) {
    const why = await persistWatchdog(change.shell, change);
    if (why !== undefined)
      report(
        `${change.name} will not load ipmi_watchdog at boot: ${oneLine(why)}. For the manual steps, see docs/watchdog.md`,
      );
  }
  return true;
}
