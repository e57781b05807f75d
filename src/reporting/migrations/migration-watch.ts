/**
 * Tests the connections and ports through which this node would migrate guests. Each test may be an SSH login, so the guests share
 * it, and it is rare while it succeeds.
 */

import type { PeerReach } from '#src/api/types/guest-checks.ts';
import { backoff } from '#src/base/backoff.ts';
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Monitor, onGrid } from '#src/cluster/base/monitor.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { lastTrials } from '#src/cluster/ledger/trial-records.ts';
import type { Methods } from '#src/cluster/reporter/contract.ts';
import type { BlockedStream } from '#src/conditions/blocked-ports.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { AgentRegistry, MigrationTarget } from '#src/config/agent.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig, NodeConfig, ResourceConfig } from '#src/config/model.ts';
import { findService } from '#src/config/services/find.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { NodeId } from '#src/membership/types.ts';
import {
  type ConnectionTest,
  connectionFault,
  createRouteTest,
  createTunnelTest,
} from '#src/preflight/guests/connection.ts';
import type { Peers } from '#src/preflight/guests/fit-check.ts';
import { migratable } from '#src/resources/migratable.ts';
import { STEP_MS } from '../part.ts';
import type { LiveMedia } from './live-media.ts';
import type { StreamPorts } from './stream-ports.ts';

export interface MigrationWatchDeps
  extends Pick<NodeContext, 'self' | 'clock' | 'config' | 'ledger' | 'nodeName'> {
  readonly agents: AgentRegistry;
  /** The members of the active view. */
  readonly members: () => readonly NodeId[];
  /** The routes that a migration of the guest to that node tries in turn. Never rejects. */
  readonly routes: (
    guest: ResourceConfig,
    to: NodeConfig,
    config: ClusterConfig,
  ) => Promise<readonly Route[]>;
  /** See reporting/migrations/stream-ports.ts. */
  readonly streams: Pick<StreamPorts, 'test'>;
  readonly isShared?: MigrationTarget['isShared'];
  /** Never rejects. */
  readonly connect: (uri: string) => Promise<ConnectionTest>;
  readonly media: LiveMedia;
  readonly redactor: () => Promise<(text: string) => string>;
}

/** A guest that may migrate from this node to the member `to`. */
export interface Candidate {
  readonly service: string;
  readonly resource: ResourceConfig;
  readonly to: NodeId;
  /** The URIs that failed their last test. */
  readonly failedUris: ReadonlySet<string>;
}

export interface MigrationWatch
  extends Required<Pick<Monitor, 'start' | 'reloaded' | 'follow' | 'viewEnded' | 'warnings' | 'stop'>>,
    Pick<Methods<'migrations'>, 'retest' | 'predict' | 'reach'> {
  /** Tests the connections to all members now. Never rejects. */
  refresh(): Promise<readonly MigrationFault[]>;
  /** The guests that may migrate to each member. */
  candidates(): readonly Candidate[];
}

const INTERVAL_MS: Millis = 5 * 60_000;
/** The delay of the first test, because libvirt may start after picketd. It doubles after each failure. */
const RETRY_MS: Millis = 15_000;
const LONGEST_RETRY_MS: Millis = 2 * 60_000;
/** A restart of libvirt or sshd must not cause a warning. */
const FAILURES_TO_WARN = 3;
const CONFIRM_MS: Millis = 10_000;
/** Only a migration can refute an unexplained failure, which must not cause a permanent warning. */
const UNPROVEN_MS: Millis = 60 * 60_000;

interface Route {
  readonly uri: string;
  readonly data?: string | undefined;
  readonly mayTunnel?: boolean;
}

interface Peer {
  dueAt: Millis;
  failures: number;
  /** When the peer joined or last had a fault, which explains the failed migrations until then. Wall-clock ms. */
  explainedAt: Millis;
  faults: readonly MigrationFault[];
  /** The next test must use the port that a migration would use. */
  isThorough?: boolean;
  /** Something has changed since the last test began. */
  change?: 'media' | 'settings' | undefined;
  testing?: Promise<void> | undefined;
}

export function createMigrationWatch(deps: MigrationWatchDeps): MigrationWatch {
  const { self, clock, config } = deps;
  const peers = new Map<NodeId, Peer>();
  /** The nodes that had a warning when they left. It must return before the alerts treat it as resolved. */
  const suspects = new Set<NodeId>();
  const failedUris = new Set<string>();
  const blockedStreams = new Map<string, BlockedStream>();
  let migrating: readonly string[] = [];
  let lastFailure: Millis = 0;
  let media = '';
  let reloads = 0;
  const task = createTask(onGrid(clock, STEP_MS), testDue);

  function migrants(active: ClusterConfig, to: NodeId) {
    return [...guestsOf(active).values()].filter(({ service }) => {
      const one = findService(active.services, service);
      return (
        one && mayRunOn(one, active, self) && mayRunOn(one, active, to) && migratable(one, deps.agents).can
      );
    });
  }

  /** The last port is enough for a routine test, but a firewall may allow only the start of the range. */
  async function testStream(
    to: NodeId,
    data: string,
    isThorough: boolean,
  ): Promise<BlockedStream | undefined> {
    const isOpen =
      !isThorough && !blockedStreams.has(data) && (await deps.streams.test(to, data, 'last')) === 'open';
    const result = isOpen ? 'open' : await deps.streams.test(to, data, 'first');
    if (result === 'open') blockedStreams.delete(data);
    else if (typeof result === 'object') blockedStreams.set(data, result);
    return blockedStreams.get(data);
  }

  /** The returned function tests each connection and each stream only once. */
  function createTest(
    isThorough: boolean,
  ): (to: NodeId, routes: readonly Route[]) => Promise<ConnectionTest | BlockedStream | undefined> {
    const failureOf = createRouteTest(async (uri) => {
      const result = await deps.connect(uri);
      if (result.why === '') failedUris.delete(uri);
      else failedUris.add(uri);
      return result;
    });
    const streams = new Map<string, Promise<BlockedStream | undefined>>();
    const takesTunnel = createTunnelTest(deps.isShared);
    return async (to, routes) => {
      const failure = await failureOf(routes.map(({ uri }) => uri));
      const route = routes.find(({ uri }) => !failedUris.has(uri));
      if (failure !== undefined || !route?.data || (await takesTunnel(route))) return failure;
      const { data } = route;
      return streams.getOrInsertComputed(data, () => testStream(to, data, isThorough));
    };
  }

  const reach: MigrationWatch['reach'] = (guests) => {
    const faultOf = createTest(true);
    async function reachOf({ node, uri, fallbacks = [], streams = [] }: Peers[number]): Promise<PeerReach> {
      const routes = [uri, ...fallbacks].map((one, index) => ({ uri: one, data: streams[index] }));
      const to = config().nodes.find(({ name }) => name === node);
      const fault = to && (await faultOf(to.id, routes));
      const found =
        fault && 'cause' in fault ? { blocked: { cause: fault.cause, fix: fault.fix.text } } : fault;
      return { node, uri, why: '', ...found };
    }
    const own = deps.nodeName(self);
    return Promise.all(guests.map((all) => Promise.all(all.filter(({ node }) => node !== own).map(reachOf))));
  };

  async function findFaults(
    to: NodeConfig,
    isThorough: boolean,
    active = config(),
    guests: readonly KeptGuest[] = migrants(active, to.id),
  ): Promise<readonly MigrationFault[]> {
    const faultOf = createTest(isThorough);
    const results = await Promise.all(
      guests.map(async ({ service, resource }) => ({
        service,
        failure: await faultOf(to.id, await deps.routes(resource, to, active)),
      })),
    );
    const from = deps.nodeName(self);
    const redact = await deps.redactor();
    return [...Map.groupBy(results, ({ failure }) => failure)].flatMap(([failure, same]) => {
      if (failure === undefined) return [];
      const fault = 'cause' in failure ? failure : connectionFault(from, to.name, failure);
      return mapTexts({ to: to.id, services: same.map(({ service }) => service), ...fault }, redact);
    });
  }

  async function predictTo(to: NodeConfig, next: ClusterConfig): Promise<readonly MigrationFault[]> {
    const before = config().nodes.find(({ id }) => id === to.id);
    if (to.id === self || before === undefined || !deps.members().includes(to.id)) return [];
    const known = new Map(migrants(config(), to.id).map(({ resource }) => [resource.name, resource]));
    const changed: KeptGuest[] = [];
    for (const guest of migrants(next, to.id)) {
      const old = known.get(guest.resource.name);
      const routes = old && (await deps.routes(old, before, config()));
      if (!sameJson(routes, await deps.routes(guest.resource, to, next))) changed.push(guest);
    }
    return findFaults(to, true, next, changed);
  }

  /** A login to a wrong address ends with a timeout, so the address may have been corrected by then. */
  async function findCurrentFaults(id: NodeId, isThorough: boolean): Promise<readonly MigrationFault[]> {
    const before = reloads;
    const node = config().nodes.find((one) => one.id === id);
    if (node === undefined) return [];
    const faults = [
      ...(await findFaults(node, isThorough)),
      ...(await deps.media.faults(migrants(config(), id), node)),
    ];
    return reloads === before ? faults : findCurrentFaults(id, isThorough);
  }

  function test(node: NodeConfig, peer: Peer): Promise<void> {
    if (peer.testing !== undefined) return peer.testing;
    const { change } = peer;
    peer.change = undefined;
    peer.testing = findCurrentFaults(node.id, peer.isThorough === true).then((faults) => {
      peer.testing = undefined;
      task.wake();
      peer.isThorough = false;
      if (peer.faults.length + faults.length > 0) peer.explainedAt = clock.wall();
      peer.faults = faults;
      // A timeout may only mean that a host is busy, so it takes twice as many to cause a warning.
      const weight = faults.every(({ timedOut }) => timedOut) ? 0.5 : 1;
      peer.failures = faults.length === 0 ? 0 : peer.failures + weight;
      const retry = backoff(RETRY_MS, LONGEST_RETRY_MS, Math.ceil(peer.failures - 1));
      peer.dueAt = clock.now() + (faults.length === 0 ? INTERVAL_MS : retry);
      if (change !== 'settings' || peer.failures !== 1) return;
      peer.failures = FAILURES_TO_WARN - 1;
      peer.dueAt = clock.now() + CONFIRM_MS;
    });
    return peer.testing;
  }

  /** A node that is not a member has a problem of its own, and is tested again when it returns. */
  function current(): readonly (readonly [NodeConfig, Peer])[] {
    const members = deps.members();
    for (const [id, { failures }] of peers) {
      if (members.includes(id)) continue;
      peers.delete(id);
      if (failures >= FAILURES_TO_WARN) suspects.add(id);
    }
    return config().nodes.flatMap((node) => {
      if (node.id === self || !members.includes(node.id)) return [];
      const failures = suspects.delete(node.id) ? FAILURES_TO_WARN : 0;
      const peer = peers.get(node.id) ?? {
        dueAt: clock.now() + RETRY_MS,
        failures,
        faults: [],
        explainedAt: clock.wall(),
      };
      peers.set(node.id, peer);
      return [[node, peer] as const];
    });
  }

  function unexplainedFailures(): readonly Condition[] {
    return [...guestsOf(config())].flatMap(([guest, { service }]) => {
      const entry = serviceEntry(deps.ledger(), service);
      const last = entry?.owner === self && entry.state === 'started' ? entry.notTo?.at(-1) : undefined;
      const peer = last && peers.get(last.node);
      if (last === undefined || peer === undefined || peer.faults.length > 0) return [];
      const trial = lastTrials(deps.ledger(), last.node)?.guests.find((one) => one.guest === guest);
      if (last.at <= Math.max(peer.explainedAt, trial?.reproduced ?? 0, clock.wall() - UNPROVEN_MS))
        return [];
      const names = { node: deps.nodeName(self), target: deps.nodeName(last.node) };
      return condition('migration.unproven', { ...names, service, cause: last.why });
    });
  }

  function testDue(): undefined {
    const inserted = deps.media.state();
    if (inserted !== media) for (const peer of peers.values()) peer.change ??= 'media';
    media = inserted;
    for (const [node, peer] of current()) {
      if (peer.change || clock.now() >= peer.dueAt) void test(node, peer);
      else task.wake(peer.dueAt - clock.now());
    }
  }

  function testSoon(isWanted: (peer: Peer) => boolean): void {
    task.wake();
    for (const peer of peers.values()) {
      if (!isWanted(peer)) continue;
      peer.dueAt = Math.min(peer.dueAt, clock.now());
      peer.isThorough = true;
    }
  }

  return {
    start: task.start,
    stop: task.stop,
    viewEnded: task.wake,
    reloaded() {
      reloads += 1;
      testSoon(() => true);
    },
    follow() {
      task.wake();
      const entryOf = (service: string) => serviceEntry(deps.ledger(), service);
      const ended = migrating.map(entryOf).filter((entry) => entry?.state !== 'migrating');
      const own = [...guestsOf(config()).values()].flatMap(({ service }) =>
        entryOf(service)?.owner === self ? service : [],
      );
      // The notices are batched, so a migration can begin and fail between two of them.
      const failedAt = Math.max(lastFailure, ...own.map((one) => entryOf(one)?.notTo?.at(-1)?.at ?? 0));
      const hasFailed = failedAt > lastFailure || ended.some((entry) => entry?.owner === self);
      if (hasFailed || ended.length > 0) testSoon(({ failures }) => hasFailed || failures > 0);
      lastFailure = failedAt;
      migrating = own.filter((service) => entryOf(service)?.state === 'migrating');
    },
    async refresh() {
      const all = current();
      testSoon(() => true);
      await Promise.all(all.map(([node, peer]) => test(node, peer)));
      // The operator has just seen this result, so the status must agree with it.
      for (const [, peer] of all)
        if (peer.failures > 0) peer.failures = Math.max(peer.failures, FAILURES_TO_WARN);
      return all.flatMap(([, { faults }]) => faults);
    },
    retest() {
      task.wake();
      for (const peer of peers.values()) peer.change = 'settings';
    },
    reach,
    predict: async (next) => (await Promise.all(next.nodes.map((to) => predictTo(to, next)))).flat(),
    candidates: () =>
      config()
        .nodes.filter(({ id }) => id !== self && deps.members().includes(id))
        .flatMap(({ id: to }) =>
          migrants(config(), to).map(({ service, resource }) => ({ service, resource, to, failedUris })),
        ),
    warnings: (): readonly Condition[] =>
      [...peers.values()]
        .flatMap(({ failures, faults }) =>
          faults.filter(({ isMedium }) => isMedium || failures >= FAILURES_TO_WARN),
        )
        .map(({ cause, fix }) =>
          condition('migration.unreachable', { node: deps.nodeName(self), cause, fix }),
        )
        .concat(unexplainedFailures().slice(0, 3)),
  };
}
