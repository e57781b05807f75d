/**
 * Attaches a running guest's port to its bridge again. A restart of the host's networking recreates the bridge without
 * the guests' ports, and libvirt does not restore them.
 */
import { findInterface } from '#src/base/carrier.ts';
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type GuardDeps, unguarded } from '#src/cluster/base/guard.ts';
import { createTask, type Monitor, type NextRound } from '#src/cluster/base/monitor.ts';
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

/** libvirt or the host's network service gets this long to complete its own change. */
const SETTLE_MS: Millis = 1_000;
const RETRY_MS: Millis = 3_000;
const TIMEOUT_MS: Millis = 5_000;

export function createBridgePorts(deps: NodeContext & GuardDeps, networks: GuestNetworks): Monitor {
  const { clock, commands, network } = deps.ports;
  const { guard = unguarded } = deps;
  let warnings: readonly Condition[] = [];
  const task = createTask(
    clock,
    guard(round, () => RETRY_MS),
  );
  const follow = (): void => task.wake(SETTLE_MS);
  network.onChange(follow);
  networks.onChange(follow);

  function obstacle(service: string, { bridge, port }: Detached): string | undefined {
    if (inMaintenance(deps.ledger())) return 'the cluster is in maintenance';
    if (serviceEntry(deps.ledger(), service)?.frozen) return `${service} is frozen`;
    // Without these settings, the guest would be connected to a network that it must not reach.
    if (port.isRestricted) return 'only libvirt can restore its VLAN or isolation settings';
    const found = findInterface(network.current() ?? [], bridge);
    if (found === undefined) return `${bridge} does not exist`;
    // A libvirt hook may have assigned VLANs that the definition does not show.
    return found.filtersVlans ? `${bridge} filters VLANs, and those of the port are unknown` : undefined;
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
    await network.refresh();
    if (!isDetached(port)) return undefined;
    const why = obstacle(service, detached);
    if (why !== undefined) return why;
    // The known name of the port may be outdated, and belong to another guest by now.
    const current = await networks.current(name);
    if (current === undefined) return 'libvirt does not respond';
    if (task.stopped.aborted || !current.some((one) => sameJson(one, { network: bridge, port })))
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

  function isDetached({ name }: GuestPort): boolean {
    const found = findInterface(network.current() ?? [], name);
    return found !== undefined && found.master === undefined;
  }

  async function round(): Promise<NextRound> {
    if (network.current() === undefined) return undefined;
    const guests = deps.config().onNetworkLoss === 'ignore' ? [] : networks.known().filter(runsHere);
    const found: Condition[] = [];
    let next: NextRound;
    for (const guest of guests) {
      for (const { network: bridge, port } of guest.interfaces) {
        if (port === undefined || !isDetached(port)) continue;
        // A port that is detached again before the next reading causes no change of the model.
        next = RETRY_MS;
        const cause = await repair(guest, { bridge, port });
        const facts = { service: guest.service, node: deps.nodeName(deps.self), bridge };
        if (cause !== undefined) found.push(condition('guest.detached', { ...facts, cause }));
      }
    }
    warnings = found;
    return next;
  }

  return {
    start: task.start,
    reloaded: follow,
    follow,
    stop: task.stop,
    warnings: () => warnings.filter((one) => !hasMovedAway(one, deps.ledger(), deps.self)),
  };
}
