/**
 * Tests the connections through which this node would migrate guests. Each test may be an SSH login, so the guests share
 * it, and it is rare while it succeeds.
 */

import type { AgentRegistry } from '#src/agents/agent.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type GuardDeps, skip, unguarded } from '#src/cluster/base/guard.ts';
import { createLoop, type Monitor } from '#src/cluster/base/monitor.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Candidate } from '#src/cluster/services/unencrypted-migrations.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig, NodeConfig, ResourceConfig } from '#src/config/model.ts';
import { mapTexts } from '#src/config/safe-text.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type ConnectionTest, connectionRemedy, createRouteTest } from '#src/preflight/guests/connection.ts';
import { migratable } from '#src/resources/migratable.ts';

export interface MigrationWatchDeps
  extends GuardDeps,
    Pick<NodeContext, 'self' | 'clock' | 'config' | 'ledger' | 'nodeName'> {
  readonly agents: AgentRegistry;
  /** The members of the active view. */
  readonly members: () => readonly NodeId[];
  /** The libvirt URIs that a migration of the guest to that node tries in turn. Never rejects. */
  readonly routes: (guest: ResourceConfig, to: NodeConfig) => Promise<readonly string[]>;
  /** Never rejects. */
  readonly connect: (uri: string) => Promise<ConnectionTest>;
  readonly redact: (text: string) => string;
}

export interface MigrationWatch
  extends Required<Pick<Monitor, 'start' | 'reloaded' | 'follow' | 'warnings' | 'stop'>> {
  /** Tests the connections to all members now. Never rejects. */
  refresh(): Promise<readonly MigrationFault[]>;
  /** The guests that may migrate to each member. */
  candidates(): readonly Candidate[];
}

const TICK_MS: Millis = 5_000;
const INTERVAL_MS: Millis = 5 * 60_000;
/** The delay of the first test, because libvirt may start after picketd. It doubles after each failure. */
const RETRY_MS: Millis = 15_000;
const LONGEST_RETRY_MS: Millis = 2 * 60_000;
/** A restart of libvirt or sshd must not cause a warning. */
const FAILURES_TO_WARN = 3;

interface Peer {
  dueAt: Millis;
  failures: number;
  faults: readonly MigrationFault[];
  testing?: Promise<void> | undefined;
}

export function createMigrationWatch(deps: MigrationWatchDeps): MigrationWatch {
  const { self, clock, config, guard = unguarded } = deps;
  const peers = new Map<NodeId, Peer>();
  /** The nodes that had a warning when they left. It must return before the alerts treat it as resolved. */
  const suspects = new Set<NodeId>();
  const failedUris = new Set<string>();
  let migrating: readonly string[] = [];
  let reloads = 0;
  const loop = createLoop(
    clock,
    guard(round, () => TICK_MS),
  );

  function migrants(active: ClusterConfig, to: NodeId) {
    const services = active.services.filter(
      (one) => mayRunOn(one, active, self) && mayRunOn(one, active, to) && migratable(one, deps.agents).can,
    );
    return [...guestsOf(active).values()].filter(({ service }) => services.some(({ id }) => id === service));
  }

  async function findFaults(to: NodeConfig): Promise<readonly MigrationFault[]> {
    const failureOf = createRouteTest(async (uri) => {
      const result = await deps.connect(uri);
      if (result.why === '') failedUris.delete(uri);
      else failedUris.add(uri);
      return result;
    });
    const results = await Promise.all(
      migrants(config(), to.id).map(async ({ service, resource }) => ({
        service,
        failure: await failureOf(await deps.routes(resource, to)),
      })),
    );
    const from = deps.nodeName(self);
    return [...Map.groupBy(results, ({ failure }) => failure)].flatMap(([failure, same]) => {
      if (failure === undefined) return [];
      const cause = `${from} cannot connect to libvirt on ${to.name} (${failure.uri}): ${failure.why}`;
      const services = same.map(({ service }) => service);
      return mapTexts({ to: to.id, services, cause, fix: connectionRemedy(from, failure) }, deps.redact);
    });
  }

  /** A login to a wrong address ends with a timeout, so the address may have been corrected by then. */
  async function findCurrentFaults(id: NodeId): Promise<readonly MigrationFault[]> {
    const before = reloads;
    const node = config().nodes.find((one) => one.id === id);
    const faults = node === undefined ? [] : await findFaults(node);
    return reloads === before ? faults : findCurrentFaults(id);
  }

  function test(node: NodeConfig, peer: Peer): Promise<void> {
    peer.testing ??= findCurrentFaults(node.id).then(
      (faults) => {
        peer.testing = undefined;
        peer.faults = faults;
        peer.failures = faults.length === 0 ? 0 : peer.failures + 1;
        const retry = Math.min(RETRY_MS * 2 ** (peer.failures - 1), LONGEST_RETRY_MS);
        peer.dueAt = clock.now() + (faults.length === 0 ? INTERVAL_MS : retry);
      },
      (error: unknown) => {
        peer.testing = undefined;
        peer.dueAt = clock.now() + LONGEST_RETRY_MS;
        throw error;
      },
    );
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
      const peer = peers.get(node.id) ?? { dueAt: clock.now() + RETRY_MS, failures, faults: [] };
      peers.set(node.id, peer);
      return [[node, peer] as const];
    });
  }

  function round(): Millis {
    for (const [node, peer] of current()) if (clock.now() >= peer.dueAt) void guard(test, skip)(node, peer);
    return TICK_MS;
  }

  function testSoon(isWanted: (peer: Peer) => boolean): void {
    for (const peer of peers.values()) if (isWanted(peer)) peer.dueAt = Math.min(peer.dueAt, clock.now());
  }

  return {
    start: loop.start,
    stop: loop.stop,
    reloaded() {
      reloads += 1;
      testSoon(() => true);
    },
    follow() {
      const entryOf = (service: string) => serviceEntry(deps.ledger(), service);
      const ended = migrating.map(entryOf).filter((entry) => entry?.state !== 'migrating');
      const hasFailed = ended.some((entry) => entry?.owner === self);
      if (ended.length > 0) testSoon(({ failures }) => hasFailed || failures > 0);
      migrating = [...guestsOf(config()).values()].flatMap(({ service }) => {
        const entry = entryOf(service);
        return entry?.state === 'migrating' && entry.owner === self ? service : [];
      });
    },
    async refresh() {
      const all = current();
      await Promise.all(all.map(([node, peer]) => test(node, peer)));
      // The operator has just seen this result, so the status must agree with it.
      for (const [, peer] of all)
        if (peer.failures > 0) peer.failures = Math.max(peer.failures, FAILURES_TO_WARN);
      return all.flatMap(([, { faults }]) => faults);
    },
    candidates: () =>
      config()
        .nodes.filter(({ id }) => id !== self && deps.members().includes(id))
        .flatMap(({ id: to }) =>
          migrants(config(), to).map(({ service, resource }) => ({ service, resource, to, failedUris })),
        ),
    warnings: (): readonly Condition[] =>
      [...peers.values()]
        .flatMap(({ failures, faults }) => (failures >= FAILURES_TO_WARN ? faults : []))
        .map(({ cause, fix }) =>
          condition('migration.unreachable', { node: deps.nodeName(self), cause, fix }),
        ),
  };
}
