/**
 * Attaches a running guest's port to its bridge again. A restart of the host's networking recreates the bridge without
 * the guests' ports, and libvirt does not restore them.
 */

import { bridgePorts, isDetached } from '#src/agents/carrier.ts';
import type { GuestNetworks, NetworkedGuest } from '#src/cluster/base/node-deps.ts';
import { inMaintenance } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { oneLine } from '#src/config/harmless.ts';
import type { Cancel, Commands, Millis } from '#src/host/ports.ts';
import { USUAL_PATH } from '#src/host/usual-path.ts';
import type { GuestPort } from '#src/libvirt/guest-interfaces.ts';
import type { UplinkWatchDeps } from './uplink-watch.ts';

export interface BridgePortsDeps extends Omit<UplinkWatchDeps, 'guests' | 'changed'> {
  readonly guests: GuestNetworks;
  readonly commands: Commands;
}

export interface BridgePorts {
  start(): void;
  warnings(): readonly Condition[];
  stop(): void;
}

const INTERVAL_MS: Millis = 3_000;
const TIMEOUT_MS: Millis = 5_000;

export function createBridgePorts(deps: BridgePortsDeps): BridgePorts {
  const { clock, files } = deps;
  let warnings: readonly Condition[] = [];
  let timer: Cancel = () => {};
  let stopped = false;

  /** Returns why the port was not attached, or undefined if it was. */
  async function attach(service: string, bridge: string, port: GuestPort): Promise<string | undefined> {
    if (inMaintenance(deps.ledger())) return 'the cluster is in maintenance';
    if (serviceEntry(deps.ledger(), service)?.frozen) return `${service} is frozen`;
    // Without these settings, the guest would be connected to a network that it must not reach.
    if (port.isRestricted) return 'only libvirt can restore its VLAN or isolation settings';
    const args = ['link', 'set', 'dev', port.name, 'master', bridge, 'up'];
    const outcome = await deps.commands.run({
      file: 'ip',
      args,
      env: { PATH: USUAL_PATH, LC_ALL: 'C' },
      timeout: TIMEOUT_MS,
    });
    if (outcome.kind === 'exited' && outcome.code === 0) return undefined;
    if (outcome.kind === 'not-started') return outcome.reason;
    return outcome.kind === 'exited' ? `ip failed (${oneLine(outcome.stderr.trim())})` : 'ip did not finish';
  }

  async function repair(guest: NetworkedGuest): Promise<readonly Condition[]> {
    const { service } = guest;
    const node = deps.nodeName(deps.self);
    // The known name of the port may be outdated, and belong to another guest by now.
    const current = await deps.guests.current(guest.name);
    const left: Condition[] = [];
    for (const { network: bridge, port } of current ?? guest.interfaces) {
      if (port === undefined || !(await isDetached(files, port.name)) || stopped) continue;
      const cause = current === undefined ? 'libvirt does not respond' : await attach(service, bridge, port);
      if (cause !== undefined) left.push(condition('guest.detached', { service, node, bridge, cause }));
      else {
        const message = `Attached ${port.name} of ${service} to ${bridge} again on ${node}`;
        deps.emit({ name: 'guest.reattached', service, node, message });
      }
    }
    return left;
  }

  /** Lists each bridge once, because a host may have a hundred guests. */
  async function detachedGuests(): Promise<readonly NetworkedGuest[]> {
    const attached = new Map<string, readonly string[]>();
    const found = new Set<NetworkedGuest>();
    for (const guest of deps.guests.known()) {
      const entry = serviceEntry(deps.ledger(), guest.service);
      // libvirt attaches and removes ports during a start, a stop or a migration.
      if (entry?.state !== 'started' || entry.owner !== deps.self) continue;
      for (const { network, port } of guest.interfaces) {
        if (port === undefined) continue;
        const ports = attached.get(network) ?? (await bridgePorts(files, network));
        attached.set(network, ports);
        if (!ports.includes(port.name) && (await isDetached(files, port.name))) found.add(guest);
      }
    }
    return [...found];
  }

  async function round(): Promise<void> {
    const found: Condition[] = [];
    if (deps.config().onNetworkLoss !== 'ignore')
      for (const guest of await detachedGuests()) found.push(...(await repair(guest)));
    warnings = found;
    if (!stopped) timer = clock.after(INTERVAL_MS, () => void round());
  }

  return {
    start: () => void round(),
    warnings: () => warnings,
    stop() {
      stopped = true;
      timer();
    },
  };
}
