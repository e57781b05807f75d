/**
 * An operator's decision to use this node's copy of a resource, although the missing peer may have newer data.
 * The decision is stored in the ledger before DRBD acts on it, so the other copy is never used again without a resync.
 */
import type { CommandResult, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import { type DrbdConnection, type DrbdResource, type Millis, pause } from '#src/base/ports.ts';
import { result } from '#src/cluster/base/result.ts';
import { listed } from '#src/conditions/format.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { findNode, nodeOfHost } from '#src/config/node-names.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { DrbdContext } from './context.ts';
import { missingDiskRemedy } from './copy-rules.ts';
import type { CopyTracker } from './copy-tracker.ts';
import { hasAllData, isComplete } from './decision.ts';
import type { MissedCalls } from './missed-calls.ts';
import { whyOff } from './off-now.ts';
import { findDrbdPeer } from './peer.ts';

type WhyOff = (node: NodeConfig) => Promise<string | undefined>;

/** A copy that may be chosen, and the facts on which the operator decides. */
interface Candidate {
  readonly found: DrbdResource;
  readonly facts: string;
}

interface UseDataDeps extends DrbdContext {
  readonly copies: CopyTracker;
  /** Describes what is known about the copies of the resource, and what a decision would lose. */
  readonly history: (resource: string) => string;
  readonly promotionRefused: MissedCalls['promotionRefused'];
}

export interface UseData {
  /** Whether this copy is being made UpToDate, because an operator has chosen it or it is proven to be current. */
  isChosen(resource: string): boolean;
  /** Has DRBD accept a copy that needs no decision (proven-copies.ts). Resolves with the reason if that failed. */
  accept(resource: string): Promise<string | undefined>;
  /** The peers that must be off before this copy can be chosen, or why it cannot be chosen at all. */
  missingPeers(resource: string): Promise<string | readonly NodeConfig[]>;
  /** Executes the decision on this node. With `dryRun`, only reports the objections and what is at stake. */
  decide(
    resources: readonly string[],
    request: Pick<DrbdUseDataCommand, 'who' | 'dryRun'>,
  ): Promise<CommandResult>;
}

/** The timeout of the promotion. It is longer than the time that DRBD waits for its handler. */
const PROMOTION_MS: Millis = 90_000;
export const NOT_STORED =
  'the decision could not be stored in the ledger; check picket status, upgrade all members to this version, and try again';
const TRY_AGAIN_MS: Millis = 300;
/** DRBD's refusal codes after a failure of its handler, for a Consistent copy and for an UpToDate copy. */
const PEER_NOT_FENCED: ReadonlySet<number> = new Set([-2, -7]);

export function createUseData(deps: UseDataDeps): UseData {
  const { self, config, drbd, copies, emit, clock } = deps;
  const chosen = new Set<string>();

  /** Returns the resource, or why its state is unavailable. */
  async function query(name: string): Promise<DrbdResource | string> {
    const found = await drbd.fresh(name);
    if (found === undefined) return `${self.name} has no DRBD resource ${name}`;
    return 'problem' in found ? found.problem : found;
  }

  /** A connected peer needs no proof, because DRBD has compared its copy with the local one. */
  async function disconnectedPeers({
    name,
    connections,
  }: DrbdResource): Promise<string | readonly NodeConfig[]> {
    const peers: NodeConfig[] = [];
    const connected = connections.filter(isConnected).map((one) => nodeOfHost(config().nodes, one.name)?.id);
    const hosts = await drbd.hosts(name);
    const isOwn = (host: string): boolean => nodeOfHost(config().nodes, host)?.id === self.id;
    for (const host of hosts.filter((one) => !isOwn(one))) {
      const peer = findDrbdPeer(config().nodes, self.id, { names: [host], address: '' });
      if ('problem' in peer) return peer.problem;
      if (!connected.includes(peer.id)) peers.push(peer);
    }
    return peers.length === 0 ? `drbdadm does not list any other host for ${name}` : peers;
  }

  /** Returns the proof that each disconnected peer is off, or why there is no such proof. */
  async function provePeersOff(found: DrbdResource, isOff: WhyOff): Promise<string | readonly string[]> {
    const peers = await disconnectedPeers(found);
    if (typeof peers === 'string') return peers;
    const proofs: string[] = [];
    for (const peer of peers) {
      const off = await isOff(peer);
      if (off === undefined)
        return `${peer.name} may be powered on and have newer data: bring it back, or power it off and run picket confirm-down ${peer.name}`;
      proofs.push(`${peer.name} is off (${off})`);
    }
    return proofs;
  }

  /**
   * Demotes the resource. This is retried because udev briefly opens a device that has become writable. If all attempts
   * fail, the resource is still Primary when its service starts.
   */
  async function release(resource: string): Promise<void> {
    for (let tries = 0; tries < 4; tries += 1) {
      if ((await drbd.demote(resource)) === undefined) return;
      await pause(clock, TRY_AGAIN_MS);
    }
  }

  /** Has DRBD accept a decision that is stored. Resolves with the reason if that failed. */
  async function execute({ name, role }: DrbdResource, isOff: WhyOff): Promise<string | undefined> {
    // A peer that has booted in the meantime may already be using its copy.
    const found = await query(name);
    if (typeof found === 'string') return found;
    const proofs = peerObjection(found) ?? (await provePeersOff(found, isOff));
    if (typeof proofs === 'string') return proofs;
    if (role === 'Primary') return undefined;
    if (!found.disks.includes('Outdated')) return makeUpToDate(name, 'promote');
    // Force would also promote a copy whose resync has begun while the peer's power state was being read.
    const latest = await usable(name);
    return typeof latest === 'string' ? latest : makeUpToDate(name, 'forcePromote');
  }

  /**
   * A promotion marks the copy as up to date, and starts a new data generation. If the peer has one too, DRBD later
   * reports a split brain instead of overwriting either copy. The service promotes the resource again.
   */
  async function makeUpToDate(name: string, how: 'promote' | 'forcePromote'): Promise<string | undefined> {
    const began = clock.now();
    const failure = await drbd[how](name, PROMOTION_MS);
    // A promotion that timed out may still take effect, so the demotion follows in any case.
    await release(name);
    if (failure?.refusal === undefined || !PEER_NOT_FENCED.has(failure.refusal)) return failure?.reason;
    // DRBD does not call the handler for a peer that has connected in the meantime.
    const after = await query(name);
    const isAlone = typeof after !== 'string' && peerObjection(after) === undefined;
    const cause = isAlone ? deps.promotionRefused(name, began) : undefined;
    return cause === undefined ? failure.reason : `${cause}: ${failure.reason}`;
  }

  /** Returns the resource and the proofs that its peers are off, or why its copy cannot be chosen. */
  async function check(resource: string, isOff: WhyOff): Promise<string | Candidate> {
    const found = await usable(resource);
    if (typeof found === 'string') return found;
    const proofs = await provePeersOff(found, isOff);
    if (typeof proofs === 'string') return proofs;
    const { quorate, reason } = deps.quorum();
    if (!quorate) return `${self.name} has no quorum (${reason}); see picket status`;
    return { found, facts: `${proofs.join(', ')}; ${deps.history(resource)}` };
  }

  async function usable(resource: string): Promise<string | DrbdResource> {
    const found = await query(resource);
    if (typeof found === 'string') return found;
    const isStale = copies.whyStale(resource) !== undefined;
    const others = config().nodes.filter(({ id }) => id !== self.id);
    const peer = others.length === 1 ? others[0]?.name : undefined;
    return peerObjection(found, peer) ?? localObjection(found, isStale) ?? found;
  }

  /** Resolves with the reason for each resource whose copy was not chosen. */
  async function chooseAll(candidates: readonly Candidate[], who: string): Promise<readonly string[]> {
    const names = candidates.map(({ found }) => found.name);
    const busy = names.find((name) => chosen.has(name));
    if (busy !== undefined) return [`another use-data for ${busy} is in progress`];
    for (const name of names) chosen.add(name);
    const stored = await Promise.all(names.map((name) => copies.choose(name, who)));
    const isOff = oncePerNode();
    const failures = candidates.map(async ({ found, facts }, index) => {
      const { name: resource } = found;
      const why = stored[index] ? await execute(found, isOff) : NOT_STORED;
      if (why !== undefined) copies.withdraw(resource);
      chosen.delete(resource);
      if (why !== undefined) return names.length === 1 ? why : `${resource}: ${why}`;
      const message = `${who} chose the copy of DRBD ${resource} on ${self.name}: ${facts}`;
      emit({ name: 'drbd.data-chosen', node: self.name, message, data: { resource, who } });
      return [];
    });
    return (await Promise.all(failures)).flat();
  }

  /** A fence device is slow and allows few sessions, so all resources share one reading. */
  function oncePerNode(): WhyOff {
    const readings = new Map<NodeId, ReturnType<WhyOff>>();
    return (node) => readings.getOrInsertComputed(node.id, () => whyOff(deps, node));
  }

  return {
    isChosen: (resource) => chosen.has(resource),
    accept(resource) {
      chosen.add(resource);
      return makeUpToDate(resource, 'promote').finally(() => chosen.delete(resource));
    },
    async missingPeers(resource) {
      const found = await usable(resource);
      return typeof found === 'string' ? found : disconnectedPeers(found);
    },
    async decide(resources, { who, dryRun }) {
      const isOff = oncePerNode();
      const checked = await Promise.all(resources.map((resource) => check(resource, isOff)));
      const objection = checked.find((one) => typeof one === 'string');
      if (objection !== undefined) return result('FAIL', objection);
      const candidates = checked.filter((one) => typeof one !== 'string');
      if (dryRun === true) return result('SUCCESS', candidates.map(({ facts }) => facts).join('; '));
      const failures = await chooseAll(candidates, who);
      if (failures.length > 0) return result('FAIL', failures.join('; '));
      const what =
        resources.length === 1
          ? `the copy of ${listed(resources)} on ${self.name} is now the current one; services that use it`
          : `the copies of ${listed(resources)} on ${self.name} are now the current ones; services that use them`;
      return result('SUCCESS', `${what} will start automatically`);
    },
  };
}

/** Sends the command to the node whose copy is chosen. */
export async function routeUseData(
  deps: DrbdContext,
  local: UseData,
  command: DrbdUseDataCommand,
): Promise<CommandResult> {
  const node = findNode(deps.config().nodes, command.node);
  if (node?.id === deps.self.id) return local.decide([command.resource], command);
  const member = deps.membership().agreement.activeView?.members.find(({ id }) => id === node?.id);
  const why = node === undefined ? 'is not a node in cluster.xml' : 'is not a member and cannot be reached';
  if (member === undefined) return result('FAIL', `${command.node} ${why}`);
  const answer = await deps.ask(member, 'drbd-use-data', command);
  return answer instanceof Error
    ? result('AGAIN', `cannot reach ${command.node}: ${answer.message}`)
    : answer;
}

function isConnected({ state }: DrbdConnection): boolean {
  return state === 'Connected';
}

/** Whether DRBD knows how the data of every volume on the peer relates to the local data. */
function isCompared({ peerDisks }: DrbdConnection): boolean {
  const known = ['Inconsistent', 'Outdated', 'Consistent', 'UpToDate'];
  return peerDisks.length > 0 && peerDisks.every((disk) => known.includes(disk));
}

/** `peer` is the node name of the only peer, which DRBD 8.4 does not report. */
function peerObjection({ name, connections }: DrbdResource, peer?: string): string | undefined {
  const copies = connections.filter(({ isClient }) => isClient !== true);
  if (copies.length > 0 && copies.every((one) => isConnected(one) && isCompared(one)))
    return `${name} is connected to its peer, so DRBD has already determined which data is newer`;
  const primary = connections.find(({ peerRole }) => peerRole === 'Primary');
  if (primary !== undefined) return `${name} is already Primary on ${peer ?? primary.name}`;
  // DRBD would promote this copy regardless of the data on a detached disk.
  const detached = copies.find((one) => isConnected(one) && !isCompared(one));
  if (detached === undefined) return undefined;
  const node = peer ?? (detached.name === 'peer' ? undefined : detached.name);
  return `the disk of ${node ?? 'the peer'} is not attached and may have newer data; ${missingDiskRemedy(name, node)}`;
}

function localObjection(found: DrbdResource, isStale: boolean): string | undefined {
  const { name, disks, connections } = found;
  if (hasAllData(found) && !isStale) return `the local copy of ${name} is already up to date`;
  if (!isComplete(found))
    return `the local copy of ${name} is ${listed([...new Set(disks)]) || 'missing'} and cannot be used: its peer must come back`;
  const better = connections
    .filter(isConnected)
    .find(({ peerDisks }) => peerDisks.some((disk) => disk === 'Consistent' || disk === 'UpToDate'));
  if (better === undefined || !disks.includes('Outdated')) return undefined;
  return `the local copy of ${name} is Outdated; use the copy on ${better.name}`;
}
