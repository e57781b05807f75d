/**
 * The part of L2 and L3 that checks the benefit of a fence, a reset or a stop without quorum. On a pair, Picket may end a
 * working guest only if the peer can take it over, or might be doing so as far as the guest's host can determine.
 */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Exemption } from '../counts.ts';
import type { DrbdWorld } from '../drbd.ts';
import type { SimHost } from '../host.ts';
import { canStore, isManaged, type PairHistory } from './pair-history.ts';

/** `needless` violates the rule. */
export type Justification = Exemption | 'justified' | 'needless';

export interface Takeover {
  /** Call this several times per second. */
  sample(): void;
  /** Judges a fence of a node that is out of contact or impaired. */
  ofFence(target: number): Justification;
  /** Judges a reset or a stop by a node that has lost its quorum or its daemon. */
  ofSelfFence(node: number): Justification;
}

export interface TakeoverDeps {
  readonly config: ClusterConfig;
  readonly host: (id: number) => SimHost;
  readonly drbd: DrbdWorld;
  readonly history: PairHistory;
  readonly now: () => Millis;
  readonly hasLostVote: (node: number) => boolean;
  readonly isInStandby: (node: number) => boolean;
}

/** A reset can follow its cause by a lease, the grace period without quorum, and the watchdog's timeout. */
const RESET_MS: Millis = 25_000;
/** The time for a change to be detected and to reach the decision about a fence. */
const FENCE_MS: Millis = 10_000;

export function createTakeover(deps: TakeoverDeps): Takeover {
  const { config, host, drbd, history, now, isInStandby } = deps;
  const replaceableAt = new Map<number, Millis>();
  /** When each host last had only suspended guests and no daemon. */
  const abandonedAt = new Map<number, Millis>();
  /** When each host's fence would last have resumed a guest on its peer, or ended only suspended guests. */
  const blockingAt = new Map<number, Millis>();
  /** When each host last lacked its peer's daemon, and could not form the view that the witness's vote requires. */
  const votelessAt = new Map<number, Millis>();
  let unlinkedAt = -Infinity;
  const usedOn = (node: number): DrbdWorld['devices'] => drbd.devices.filter((one) => drbd.isUsed(one, node));

  /** Whether the peer could start every guest of the node. */
  function isReplaceable(node: number): boolean {
    const peer = host(3 - node);
    const hasCopies = usedOn(node).every((device) => {
      const { disk, data } = drbd.side(device, peer.id);
      return disk === 'UpToDate' && data >= device.written;
    });
    return hasCopies && isManaged(peer) && canStore(peer) && !isInStandby(peer.id);
  }

  function ofFence(target: number, since: Millis): Justification {
    if (!host(target).answers || usedOn(target).length === 0) return 'justified';
    if ((replaceableAt.get(target) ?? -Infinity) >= since)
      return history.lastUnmanaged(target) >= since ? 'lost-daemon' : 'justified';
    if (unlinkedAt >= since) return 'unreachable-host';
    return (blockingAt.get(target) ?? -Infinity) >= since ? 'blocked-writes' : 'needless';
  }

  return {
    sample() {
      for (const { id } of config.nodes.slice(0, 2)) {
        if (isReplaceable(id)) replaceableAt.set(id, now());
        const hasPeer = history.areLinked() && isManaged(host(3 - id));
        const isVoteless = isManaged(host(id)) ? !canStore(host(id)) : deps.hasLostVote(id);
        if (!hasPeer && isVoteless) votelessAt.set(id, now());
        const own = usedOn(id).map((one) => drbd.side(one, id));
        const isSuspended = own.length > 0 && own.every(({ frozen }) => frozen);
        if (isSuspended && !isManaged(host(id))) abandonedAt.set(id, now());
        const remote = drbd.devices.map((one) => drbd.side(one, 3 - id));
        if (isSuspended || remote.some(({ frozen, disk }) => frozen && disk === 'UpToDate'))
          blockingAt.set(id, now());
      }
      if (!history.areLinked()) unlinkedAt = now();
    },
    ofFence: (target) => ofFence(target, now() - FENCE_MS),
    ofSelfFence(node) {
      const since = now() - RESET_MS;
      if (node > 2 || !host(node).answers) return 'justified';
      if (host(node).hasLostFeeder() && history.lastUnmanaged(node) >= since) return 'lost-feeder';
      // Only the daemon can resume these guests, and their lease would prevent a takeover indefinitely.
      if ((abandonedAt.get(node) ?? -Infinity) >= since) return 'suspended-guests';
      if (history.mustBeIndependent(node)) return 'needless';
      if (history.lastIsolated(node) >= since) return 'isolated-host';
      // A peer that fences this host by timeout withholds its lease, which it can begin only while it has a daemon.
      const { lastLife } = host(3 - node);
      const wasSurvived = lastLife >= since && (host(node).hasDaemon || lastLife > host(node).lastLife);
      const justification = wasSurvived ? ofFence(node, since) : 'needless';
      // A silent peer that holds the vote may be fencing this host by timeout.
      return justification === 'needless' && (votelessAt.get(node) ?? -Infinity) >= since
        ? 'voteless-host'
        : justification;
    },
  };
}
