/** Prepares the hosts of `picket init` and `picket node add` for feeding the timers of their BMCs. */
import {
  DRIVER,
  findObstacle,
  LOAD_FILE,
  loadDriver,
  type Obstacle,
  persistDriver,
} from '#src/admin/setup/bmc-watchdog.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import type { Shell } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';

export interface HostChange {
  readonly name: string;
  readonly shell: Shell;
}

type Report = (text: string) => void;

const LATER = 'To set it up later, see docs/watchdog.md.';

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
    report('The BMC timer will not be set up, so a crashed host is detected only after deadtime:');
    for (const { name, why, remedy } of obstacles)
      report(`  ${name}: ${why}${remedy === undefined ? '' : `. Fix: ${remedy}`}`);
    report(`  ${LATER}`);
    return [];
  }
  report(
    'The BMC timer lets the other nodes detect a crashed host within about 2 s. It never resets a host, but a host that freezes for that long is fenced.',
  );
  report(
    `  ${listed(changes.map(({ name }) => name))}: load ${DRIVER} at every boot (${LOAD_FILE}). To decline, use --no-bmc-watchdog.`,
  );
  return changes;
}

function planHost(
  { inventory, shell }: SetupHost,
  node: NodeConfig | undefined,
): Obstacle | Omit<HostChange, 'name'> {
  if (shell === undefined || inventory === undefined || node === undefined)
    return { why: 'it cannot be inspected without an SSH login as root' };
  return findObstacle(inventory.watchdogs, node) ?? { shell };
}

/** Returns whether every host now has the device. Otherwise no file is changed on any host. */
export async function applyBmcWatchdogs(changes: readonly HostChange[], report: Report): Promise<boolean> {
  for (const { name, shell } of changes) {
    const why = await loadDriver(shell);
    if (why === undefined) continue;
    report(`Cannot set up the BMC timer on ${name}: ${oneLine(why)}. ${LATER}`);
    return false;
  }
  for (const { name, shell } of changes) {
    const why = await persistDriver(shell);
    if (why !== undefined)
      report(`${name} may not load ${DRIVER} at boot: ${oneLine(why)}. Add that name to ${LOAD_FILE}`);
  }
  return true;
}
