/** Derives from the simulated world what each of two hosts can know about its peer. L1 to L3 use this to judge an outage. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Network } from '#src/sim/network.ts';
import type { TestHost } from '#test/simulator/host.ts';

export interface PairHistory {
  /** Call this several times per second. */
  sample(): void;
  /** Records that the node has completed its departure. */
  left(node: number): void;
  /** Records that the node's feeder was killed. The node withdraws its watchdog until it has armed it again. */
  lostFeeder(node: number): void;
  /** Whether the node has failed before that, and has not returned. */
  hasFailedUnarmed(node: number): boolean;
  /** Whether the node's data disk has ever hung. */
  hasHadHungDisk(node: number): boolean;
  /** Whether a link connects the hosts in both directions. */
  areLinked(): boolean;
  /** Whether the node reaches a witness that can store a vote. */
  hasWitness(node: number): boolean;
  /** Whether the node has had the time and the means to establish that its peer does not rely on its lease. */
  mustBeIndependent(node: number): boolean;
  /** Whether the node has had any chance to continue without the witness since the pair was last healthy. */
  mayBeIndependent(node: number): boolean;
  /** Whether the pair may have agreed on the two-node rule, which a witness that returns later does not know. */
  mayHaveWaived(): boolean;
  /** Whether the node's current daemon has had the time to form a view with its peer. */
  hasMetPeer(node: number): boolean;
  /** Whether the node kept working for long enough to detect the death of its peer, which has not returned. */
  hasOutlivedPeer(node: number): boolean;
  /** Whether the node lost power before it could record that it had outlived the departure of its peer. */
  hasFailedWithPeer(node: number): boolean;
  /** Whether the node has rebooted and reached the witness while its peer had power, and has not met the peer since. */
  hasFoundPeerOn(node: number): boolean;
}

export interface PairHistoryDeps {
  readonly config: ClusterConfig;
  readonly hosts: readonly TestHost[];
  readonly network: Network;
  readonly now: () => Millis;
  readonly hasWitness: (node: number) => boolean;
  readonly reachesWitness: (node: number) => boolean;
  readonly isLeaving: (node: number) => boolean;
  readonly isDataDiskHung: (node: number) => boolean;
}

/** The time for detecting a change and agreeing on it, or for a fence by timeout. */
const AGREEMENT_MS: Millis = 35_000;
/** The time for DRBD to connect to a peer or to detect its loss, and for the daemon to store that. */
const CONTACT_MS: Millis = 8_000;
const REARM_MS: Millis = 2_000;
/** The witness needs up to two periodic writes to detect that its disk has failed or recovered. */
const DISK_TEST_MS: Millis = 125_000;

export function isManaged({ hasDaemon, still }: TestHost): boolean {
  return hasDaemon && !still;
}

export function canStore({ disk }: TestHost): boolean {
  return disk.writes === 'ok' || disk.writes === 'slow';
}

export function works(host: TestHost): boolean {
  return isManaged(host) && canStore(host);
}

export function createPairHistory(deps: PairHistoryDeps): PairHistory {
  const { config, hosts, network, now, hasWitness, reachesWitness } = deps;
  const beganAt = new Map<string, Millis>();
  /** For each node that must be independent, its number of power losses at that time. */
  const certain = new Map<number, number>();
  const possible = new Set<number>();
  let mayHaveWaived = false;
  const acquainted = new Set<number>();
  const survivors = new Set<number>();
  /** For each node, its number of power losses when it was last together with its peer. */
  const lossesWhenMet = new Map<number, number>();
  const foundPeerOn = new Set<number>();
  const failedWithPeer = new Set<number>();
  /** For each node, when its peer last left, and its own number of power losses at that time. */
  const leftAlone = new Map<number, { readonly at: Millis; readonly losses: number }>();
  const feederLostAt = new Map<number, Millis>();
  const failedUnarmed = new Set<number>();
  const hadHungDisk = new Set<number>();
  let diskFailedAt = -Infinity;
  /** The daemon that left last, which may still be exiting. */
  let departed: TestHost['daemon'];

  /** Returns for how long the state has held without interruption. */
  function duration(state: string, holds: boolean): Millis {
    if (!holds) beganAt.delete(state);
    else if (!beganAt.has(state)) beganAt.set(state, now());
    return now() - (beganAt.get(state) ?? now());
  }

  const areLinked = (): boolean =>
    config.heartbeat.links.some((_, link) => network.passes(1, 2, link) && network.passes(2, 1, link));
  const peerOf = (node: number): TestHost => hosts.find(({ id }) => id !== node) as TestHost;

  function sampleReboot(host: TestHost): void {
    const { id, losses } = host;
    const { at = -Infinity, losses: before } = leftAlone.get(id) ?? {};
    if (now() - at <= CONTACT_MS && losses !== before) failedWithPeer.add(id);
    if (acquainted.has(id)) {
      lossesWhenMet.set(id, losses);
      foundPeerOn.delete(id);
      if (now() - at > CONTACT_MS) failedWithPeer.delete(id);
    } else if (lossesWhenMet.get(id) !== losses && works(host) && hasWitness(id) && peerOf(id).powered)
      foundPeerOn.add(id);
  }

  function sample(): void {
    const isLinked = areLinked();
    const areTogether = isLinked && hosts.every(works);
    const haveWitness = hosts.every(({ id }) => hasWitness(id));
    const reachWitness = hosts.every(({ id }) => reachesWitness(id));
    if (reachWitness && !haveWitness) diskFailedAt = now();
    const withoutVote = duration('no vote', areTogether && !haveWitness);
    const withoutReply = duration('no reply', areTogether && !reachWitness);
    const isHealthy = areTogether && haveWitness && now() - diskFailedAt > DISK_TEST_MS;
    if (duration('healthy', isHealthy) > AGREEMENT_MS) possible.clear();
    mayHaveWaived = withoutVote > config.heartbeat.keepalive || (mayHaveWaived && possible.size > 0);
    for (const host of hosts) {
      const { id, losses } = host;
      const peer = peerOf(id);
      const hasPeer = isLinked && isManaged(peer) && peer.daemon !== departed;
      if (duration('together', areTogether) > CONTACT_MS) acquainted.add(id);
      else if (!host.hasDaemon) acquainted.delete(id);
      sampleReboot(host);
      if (deps.isDataDiskHung(id)) hadHungDisk.add(id);
      if (works(host)) failedUnarmed.delete(id);
      else if (now() - (feederLostAt.get(id) ?? -Infinity) <= REARM_MS) failedUnarmed.add(id);
      // DRBD reports the loss of its peer only after the local disk has responded.
      const detectsLoss = acquainted.has(id) && works(host) && !deps.isDataDiskHung(id);
      if (duration(`outlives ${id}`, detectsLoss && !peer.answers) > CONTACT_MS) survivors.add(id);
      else if (peer.answers) survivors.delete(id);
      const hasVoteAlone = works(host) && hasWitness(id) && !(isLinked && works(peer));
      const mayAgree = withoutVote > config.heartbeat.keepalive || (areTogether && deps.isLeaving(peer.id));
      if (hasVoteAlone || mayAgree) possible.add(id);
      if (certain.get(id) !== losses || (hasPeer && withoutVote === 0)) certain.delete(id);
      const survives = duration(`survivor ${id}`, hasVoteAlone && !peer.answers && !possible.has(peer.id));
      if (Math.max(survives, withoutReply) > AGREEMENT_MS || withoutVote > DISK_TEST_MS)
        certain.set(id, losses);
    }
  }

  return {
    sample,
    left(node) {
      const peer = peerOf(node);
      // DRBD can connect and disconnect unobserved once the daemon has exited.
      for (const known of [acquainted, survivors]) known.delete(node);
      leftAlone.set(peer.id, { at: now(), losses: peer.losses });
      if (!areLinked() || !works(peer)) return;
      certain.set(peer.id, peer.losses);
      departed = peerOf(peer.id).daemon;
    },
    lostFeeder: (node) => void feederLostAt.set(node, now()),
    hasFailedUnarmed: (node) => failedUnarmed.has(node),
    hasHadHungDisk: (node) => hadHungDisk.has(node),
    areLinked,
    hasWitness,
    mustBeIndependent: (node) => certain.has(node),
    hasMetPeer: (node) => acquainted.has(node),
    hasOutlivedPeer: (node) => survivors.has(node),
    hasFailedWithPeer: (node) => failedWithPeer.has(node),
    hasFoundPeerOn: (node) => foundPeerOn.has(node),
    mayBeIndependent: (node) => possible.has(node),
    mayHaveWaived: () => mayHaveWaived,
  };
}
