/**
 * Attaches a running guest's port to its bridge again. A restart of the host's networking recreates the bridge without
 * the guests' ports, and libvirt does not restore them.
 */
import { bridgePorts, filtersVlans, interfaceExists, isDetached } from '#src/agents/carrier.ts';
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type GuardDeps, unguarded } from '#src/cluster/base/guard.ts';
import { createLoop, type Monitor } from '#src/cluster/base/monitor.ts';
import type { GuestNetworks, NetworkedGuest } from '#src/cluster/base/node-deps.ts';
import { inMaintenance } from '#src/cluster/ledger/directive-records.ts';
import { hasMovedAway } from '#src/cluster/ledger/network-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { GuestPort } from '#src/libvirt/guest-interfaces.ts';

interface Detached {
  readonly bridge: string;
  readonly port: GuestPort;
}

const INTERVAL_MS: Millis = 3_000;
const TIMEOUT_MS: Millis = 5_000;

export function createBridgePorts(deps: NodeContext & GuardDeps, networks: GuestNetworks): Monitor {
  const { clock, files, commands } = deps.ports;
  const { guard = unguarded } = deps;
  let warnings: readonly Condition[] = [];
  const loop = createLoop(
    clock,
    guard(round, () => INTERVAL_MS),
  );

  async function obstacle(service: string, { bridge, port }: Detached): Promise<string | undefined> {
    if (inMaintenance(deps.ledger())) return 'the cluster is in maintenance';
    if (serviceEntry(deps.ledger(), service)?.frozen) return `${service} is frozen`;
    // Without these settings, the guest would be connected to a network that it must not reach.
    if (port.isRestricted) return 'only libvirt can restore its VLAN or isolation settings';
    // A libvirt hook may have assigned VLANs that the definition does not show.
    if (await filtersVlans(files, bridge))
      return `${bridge} filters VLANs, and those of the port are unknown`;
    return (await interfaceExists(files, bridge)) ? undefined : `${bridge} does not exist`;
  }

  /** Returns why the port was not attached, or undefined if it was. */
  async function attach({ bridge, port }: Detached): Promise<string | undefined> {
    const args = ['link', 'set', 'dev', port.name, 'master', bridge, 'up'];
    const outcome = await commands.run({
      file: 'ip',
      args,
      env: { PATH: USUAL_PATH, LC_ALL: 'C' },
      timeout: TIMEOUT_MS,
    });
    if (outcome.kind === 'exited' && outcome.code === 0) return undefined;
    if (outcome.kind === 'not-started') return outcome.reason;
    return outcome.kind === 'exited' ? `ip failed (${oneLine(outcome.stderr.trim())})` : 'ip did not finish';
  }

  /** Returns why the port stays detached, if it does. */
  async function repair({ name, service }: NetworkedGuest, detached: Detached): Promise<string | undefined> {
    const { bridge, port } = detached;
    const why = await obstacle(service, detached);
    if (why !== undefined) return why;
    // The known name of the port may be outdated, and belong to another guest by now.
    const current = await networks.current(name);
    if (current === undefined) return 'libvirt does not respond';
    if (loop.stopped.aborted || !current.some((one) => sameJson(one, { network: bridge, port })))
      return undefined;
    const error = await attach(detached);
    if (error !== undefined) return error;
    const node = deps.nodeName(deps.self);
    const message = `Attached ${port.name} of ${service} to ${bridge} again on ${node}`;
    deps.emit({ name: 'guest.reattached', service, node, message });
    return undefined;
  }

  function runsHere({ service }: NetworkedGuest): boolean {
    const entry = serviceEntry(deps.ledger(), service);
    // libvirt attaches and removes ports during a start, a stop or a migration.
    return entry?.state === 'started' && entry.owner === deps.self;
  }

  async function round(): Promise<Millis> {
    const guests = deps.config().onNetworkLoss === 'ignore' ? [] : networks.known().filter(runsHere);
    // Each bridge is listed only once, because a host may have a hundred guests.
    const attached = new Map<string, readonly string[]>();
    const found: Condition[] = [];
    for (const guest of guests) {
      for (const { network: bridge, port } of guest.interfaces) {
        if (port === undefined) continue;
        const ports = attached.get(bridge) ?? (await bridgePorts(files, bridge));
        attached.set(bridge, ports);
        if (ports.includes(port.name) || !(await isDetached(files, port.name))) continue;
        const cause = await repair(guest, { bridge, port });
        const facts = { service: guest.service, node: deps.nodeName(deps.self), bridge };
        if (cause !== undefined) found.push(condition('guest.detached', { ...facts, cause }));
      }
    }
    warnings = found;
    return INTERVAL_MS;
  }

  return { ...loop, warnings: () => warnings.filter((one) => !hasMovedAway(one, deps.ledger(), deps.self)) };
}
