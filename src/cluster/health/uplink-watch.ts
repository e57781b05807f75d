/**
 * Follows the uplinks of all guests' networks on this node, including those of guests that run elsewhere. The carrier
 * and the findings of reporting/networks become part of the node's health record (watch.ts).
 */
import { findInterface, uplinkOf } from '#src/base/carrier.ts';
import { sameJson } from '#src/base/json.ts';
import { type Interfaces, type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Monitor, type NextRound } from '#src/cluster/base/monitor.ts';
import type { GuestNetworks } from '#src/cluster/base/node-deps.ts';
import type { ProbeFinding } from '#src/cluster/base/probe-report.ts';
import { healthRecord, type NetworkState } from '#src/cluster/ledger/health-records.ts';
import { faultText, isDown, skipsProbes } from '#src/cluster/ledger/network-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import { PROBES_DISABLED } from '#src/conditions/networks.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeId } from '#src/membership/types.ts';

/** Times are monotonic. */
export interface UplinkHistory {
  readonly works: boolean;
  readonly changedAt: Millis;
  /** The total length of the earlier outages since the link was last stable. */
  readonly downFor: Millis;
  /** When the last two outages began, the latest first. */
  readonly losses: readonly Millis[];
}

/** A link renegotiation or a restart of the host's networking is shorter than this. */
const LOST_AFTER_MS: Millis = 10_000;
/** The cause of an outage may affect the other nodes too, and they need this long to report it. */
const ALL_REPORTED_MS: Millis = 3_000;
/** The ports of a switch that has restarted come up as much as 30 s apart, and spanning tree may block them as long. */
const STABLE_AFTER_MS: Millis = 45_000;
/** A link is flapping while it has failed twice within this time. */
const FLAPPING_MS: Millis = 30 * 60_000;

const ALWAYS_UP: UplinkHistory = { works: true, changedAt: -Infinity, downFor: 0, losses: [] };

export interface UplinkWatch extends Monitor {
  /** The networks that have had an uplink since this daemon started, here or on a peer, sorted by name. */
  networks(): readonly NetworkState[];
  /** Replaces the findings of the probes. A fault expires unless it is repeated, because the reporter may have failed. */
  probed(findings: readonly ProbeFinding[]): void;
  /** Covers all members. The warnings are derived from the ledger, so that they change together with a guest's owner. */
  warnings(): readonly Condition[];
}

/** The changes of the ledger within this time share a round. */
const GATHER_MS: Millis = 1_000;
/** A loss is confirmed by a second reading, because the interfaces may be in the middle of a change. */
const CONFIRM_MS: Millis = 250;
const FINDING_MS: Millis = 60_000;

export function createUplinkWatch(
  deps: NodeContext,
  guests: GuestNetworks,
  changed: () => void,
): UplinkWatch {
  const { clock, network: host } = deps.ports;
  const histories = new Map<string, UplinkHistory>();
  let networks: readonly NetworkState[] = [];
  let findings: readonly ProbeFinding[] | undefined;
  let probedAt: Millis = clock.now();
  const task = createTask(clock, round);
  host.onChange(task.wake);
  guests.onChange(task.wake);

  function servicesByNetwork(): ReadonlyMap<string, readonly string[]> {
    const found = new Map<string, string[]>();
    if (deps.config().onNetworkLoss === 'ignore') return found;
    for (const { service, interfaces } of guests.known())
      for (const { network } of interfaces) found.getOrInsert(network, []).push(service);
    return found;
  }

  /** Returns the fault, or '' if there is none. Undefined for a host-only network, which needs no uplink. */
  function faultOf(all: Interfaces, name: string): string | undefined {
    const why = uplinkOf(all, name);
    if (why.kind !== 'none') return why.kind === 'up' ? '' : why.reason;
    return histories.has(name) || needsUplink(all, name) ? why.reason : undefined;
  }

  /** A bridge may lack its uplink from boot, as after a card was renamed. The guest checks report a missing bridge. */
  function needsUplink(all: Interfaces, name: string): boolean {
    const worksOnPeer = deps
      .config()
      .nodes.some(
        ({ id }) =>
          id !== deps.self &&
          healthRecord(deps.ledger(), id)?.networks?.some((one) => one.name === name && !isDown(one)),
      );
    return worksOnPeer && !skipsProbes(deps.config(), name) && findInterface(all, name) !== undefined;
  }

  function probeResult(
    name: string,
  ): Partial<Pick<NetworkState, 'why' | 'probe' | 'unchecked' | 'isPending'>> {
    const found = findings?.find((one) => one.name === name);
    if (!deps.config().networkProbes) return { unchecked: PROBES_DISABLED };
    if (skipsProbes(deps.config(), name)) return { unchecked: 'skip_network_probes is set' };
    if (found?.kind === 'unchecked') return { unchecked: found.why };
    if (clock.now() - probedAt >= FINDING_MS) return {};
    if (findings === undefined || found?.kind === 'pending') return { isPending: true };
    return found === undefined ? {} : { probe: found.kind, why: found.why };
  }

  function check(all: Interfaces, name: string, services: readonly string[]): readonly NetworkState[] {
    const history = histories.get(name) ?? ALWAYS_UP;
    const why = faultOf(all, name);
    if (why === undefined) return [];
    const result = why === '' ? probeResult(name) : {};
    const next = afterProbe(history, why === '' && result.probe === undefined, clock.now());
    histories.set(name, next);
    const before = networks.find((one) => one.name === name);
    const since = next === history && before !== undefined ? before.since : clock.wall();
    const state = result.probe === 'doubtful' ? 'down' : stateOf(next, clock.now());
    const network = { name, state, why, since, services: [...new Set(services)].toSorted(), ...result };
    if (next !== history || network.probe !== before?.probe) announce(network);
    return [network];
  }

  function announce(network: NetworkState): void {
    const node = deps.nodeName(deps.self);
    if (isDown(network))
      deps.emit({ name: 'network.down', node, message: `On ${node}, ${faultText(network)}` });
    else deps.emit({ name: 'network.up', node, message: `On ${node}, ${network.name} has an uplink again` });
  }

  async function round(): Promise<NextRound> {
    const wanted = servicesByNetwork();
    for (const name of histories.keys()) if (!wanted.has(name)) histories.delete(name);
    const names = [...wanted.keys()].toSorted();
    const first = host.current();
    if (first && names.some((name) => (histories.get(name) ?? ALWAYS_UP).works && faultOf(first, name))) {
      await pause(clock, CONFIRM_MS);
      await host.refresh();
    }
    const all = host.current();
    // While the interfaces are unknown, the networks keep their states.
    if (all === undefined || task.stopped.aborted) return undefined;
    const began = clock.now();
    const found = names.flatMap((name) => check(all, name, wanted.get(name) ?? []));
    if (!sameJson(found, networks)) {
      networks = found;
      changed();
    }
    const deadlines = [...histories.values()].flatMap((one) => [...deadlinesOf(one), probedAt + FINDING_MS]);
    const next = Math.min(...deadlines.filter((at) => at > began));
    return next === Infinity ? undefined : Math.ceil(next - began);
  }

  function warning(
    node: NodeId,
    { name: network, why: cause, since, services, probe }: NetworkState,
  ): Condition {
    const facts = { node: deps.nodeName(node), network, cause, since, probe };
    if (probe === 'doubtful') return condition('network.doubtful', facts);
    const affected = services.filter((id) => serviceEntry(deps.ledger(), id)?.owner === node);
    if (affected.length === 0) return condition('network.down', facts);
    return condition('guest.cut-off', {
      ...facts,
      guests: affected,
      migrates: deps.config().onNetworkLoss === 'migrate',
    });
  }

  function peerWarnings(): readonly Condition[] {
    return (deps.membership().agreement.activeView?.members ?? []).flatMap(({ id, incarnation }) => {
      const record = healthRecord(deps.ledger(), id);
      if (id === deps.self || record?.boot !== incarnation.boot) return [];
      const down = record.networks?.filter(isDown) ?? [];
      return down.map((one) => ({ ...warning(id, one), reportedBy: deps.nodeName(id) }));
    });
  }

  return {
    start: task.start,
    reloaded: task.wake,
    follow: () => task.wake(GATHER_MS),
    stop: task.stop,
    networks: () => networks,
    probed(found) {
      findings = found;
      probedAt = clock.now();
      task.wake();
    },
    warnings: () => [...networks.filter(isDown).map((one) => warning(deps.self, one)), ...peerWarnings()],
  };
}

/** Derives the state of a guests' network from its recent probes, so that a short outage or a flapping link moves no guest needlessly. */
function afterProbe(history: UplinkHistory, works: boolean, now: Millis): UplinkHistory {
  if (works === history.works) return history;
  const lasted = now - history.changedAt;
  if (works) return { ...history, works, changedAt: now, downFor: history.downFor + lasted };
  const downFor = lasted < STABLE_AFTER_MS ? history.downFor : 0;
  return { works, changedAt: now, downFor, losses: [now, ...history.losses.slice(0, 1)] };
}

/** Returns when the current state has lasted long enough to be trusted, and when the link stops flapping. */
function deadlinesOf({ works, changedAt, downFor, losses }: UplinkHistory): readonly [Millis, Millis] {
  const settling = works ? STABLE_AFTER_MS : Math.max(ALL_REPORTED_MS, LOST_AFTER_MS - downFor);
  return [changedAt + settling, (losses[1] ?? -Infinity) + FLAPPING_MS];
}

function stateOf(history: UplinkHistory, now: Millis): NetworkState['state'] {
  const [settledAt, calmAt] = deadlinesOf(history);
  if (!history.works) return now < settledAt ? 'down' : 'lost';
  if (now < settledAt) return 'returning';
  return now < calmAt ? 'flapping' : 'up';
}
