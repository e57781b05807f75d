/**
 * Checks L2 on every fence:
 *
 * - With three or more nodes, only a quorate view that all of its members have stored may fence.
 * - A running host is fenced only if it recently lost contact with a member, or could not work with it. A shorter
 *   interruption is sufficient if the host has not been a member since it lost contact.
 * - With `fast_failover`, evidence of a host's death is also sufficient, unless the host has rejoined since.
 * - So is a false report that the host was off, because its services may have been started elsewhere.
 * - A host that left cleanly is not fenced by a view in which a member still holds the proof.
 * - Two nodes do not power each other off, unless they race and the first command took longer than a turn allows.
 */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import type { TestHost } from '#test/simulator/host.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';
import type { ContactHistory } from './contact.ts';
import type { Exempt, Exemption } from './counts.ts';
import type { FailedStops } from './failed-stops.ts';
import { readLedger } from './ledger-file.ts';

export interface FencingInvariants {
  /** Records that the node has completed its departure. */
  left(node: number): void;
  /** Records that a daemon has started on the node. */
  began(node: number): void;
  /** Call this several times per second. */
  sample(): void;
  /** An agent on `by` starts a power-off command. Call the result right before the device cuts the power. */
  fired(by: number, target: number): Landed;
}

/** Returns whether the fence was judged, which means that no exemption applied to it. */
type Landed = () => boolean;

export interface FencingInvariantsDeps {
  readonly config: ClusterConfig;
  readonly host: (id: number) => TestHost;
  readonly contact: ContactHistory;
  /** Whether the node's active view has quorum. */
  readonly hasQuorum: (node: number) => boolean;
  readonly isRequested: (target: number) => boolean;
  /** When the node's storage last needed a fence, because it lost its replication link or withdrew. */
  readonly lastStorageFault: (node: number) => Millis;
  readonly failedStops: Pick<FailedStops, 'lastReason' | 'judge'>;
  /** See Exemptions. */
  readonly isMisreported: (target: number) => boolean;
  /** See EarlyFences. */
  readonly lastEvidence: (by: number, target: number) => Millis;
  readonly now: () => Millis;
  readonly report: ReportViolation;
  readonly exempt: Exempt;
  /** See ViewInvariants. */
  readonly weakness: (node: number, target: number) => string | undefined;
}

/** The power-off time that `fence_delay="auto"` must allow for, however quick the earlier fences were. */
const PROMISED_MS = 5_000;
/** How many deadtimes after a fault its fence may still be sent. A view change and a rejoin take that long. */
const DEADTIMES_TO_RECOVER = 3;

interface Hit {
  readonly by: number;
  /** How often the target has lost power, including this time. */
  readonly losses: number;
  readonly firedAt: Millis;
  readonly isRequested: boolean;
  readonly isSlow: boolean;
}

export function createFencingInvariants(deps: FencingInvariantsDeps): FencingInvariants {
  const { config, host, contact, now, report } = deps;
  const { deadtime, keepalive } = config.heartbeat;
  /** For each node that has left, when it did, and the nodes that have known this ever since. */
  const proofs = new Map<number, { readonly at: Millis; readonly holders: Set<number> }>();
  /** The nodes whose current daemon has been in a view. */
  const joined = new Set<number>();
  /** When each node was last in a view with quorum. */
  const quorateAt = new Map<number, Millis>();
  /** When each node's latest daemon started. */
  const startedAt = new Map<number, Millis>();
  /** For each node, when each peer was last a member of its active view. */
  const lastMember = new Map(config.nodes.map(({ id }) => [id, new Map<number, Millis>()]));
  /** For each node, when each peer last became a member of its active view. */
  const admittedAt = new Map(config.nodes.map(({ id }) => [id, new Map<number, Millis>()]));
  const lastHit = new Map<number, Hit>();

  /** The longest power-off time for which the turns of the race are long enough. */
  function allowedTime(): Millis {
    const { fenceDelay } = config.fencing;
    if (config.nodes.length > 2 || fenceDelay === 'auto') return PROMISED_MS;
    // The nodes may detect the loss two keepalives apart.
    return fenceDelay - 2 * keepalive;
  }

  /** Returns a member whose proof that the target has left is still valid in a view of these members. */
  function findProof(members: readonly number[], target: number): number | undefined {
    const proof = proofs.get(target);
    if (proof === undefined || isVoid(members, proof.at)) return undefined;
    return members.find((id) => contact.lastBlank(id) < proof.at && proof.holders.has(id));
  }

  /** A member without a ledger may have met the target in a view that only a majority would remember. */
  function isVoid(members: readonly number[], provenAt: Millis): boolean {
    const intact = members.filter((id) => contact.lastBlank(id) < provenAt);
    return intact.length < members.length && 2 * votesOf(intact) <= config.quorum.expectedVotes;
  }

  /** A view without quorum records that a proof is void, so the proof stays void in the later views. */
  function dropVoidProofs(members: readonly number[]): void {
    for (const [id, { at }] of proofs) if (!members.includes(id) && isVoid(members, at)) proofs.delete(id);
  }

  function votesOf(ids: readonly number[]): number {
    return config.nodes.reduce((sum, { id, votes }) => sum + (ids.includes(id) ? votes : 0), 0);
  }

  /**
   * Drops the proofs about nodes that may hold the witness's vote instead of these members. They can fence an idle member
   * by timeout, which does not reset it, and then start services unnoticed.
   */
  function dropContestedProofs(members: readonly number[]): void {
    const { witness, expectedVotes } = config.quorum;
    const missing = config.nodes.flatMap(({ id }) => (members.includes(id) ? [] : id));
    const couldWin = (side: readonly number[]): boolean =>
      2 * (votesOf(side) + (witness?.votes ?? 0)) > expectedVotes;
    const fencesItself = config.nodes.some(
      ({ id, fence }) => members.includes(id) && fence.some(({ self }) => self),
    );
    if (fencesItself && couldWin(members) && couldWin(missing)) for (const id of missing) proofs.delete(id);
  }

  /**
   * Drops the proofs that the first view after a start cannot use. If its coordinator holds no proof, as after a boot, the
   * other members vouch for a departure only if the view has a majority without the witness.
   */
  function dropMinorityProofs(node: number): void {
    const view = host(node).daemon?.activeView;
    if (view?.epoch.proposer !== node || joined.has(node)) return;
    if (2 * votesOf(view.members.map(({ id }) => id)) > config.quorum.expectedVotes) return;
    for (const [id, { holders }] of proofs) if (!holders.has(node)) proofs.delete(id);
  }

  /**
   * Whether the target failed again before it could rejoin. It is excluded until the commands of a failed fence can no
   * longer take effect, which may be long after its heartbeats have resumed.
   */
  function hasRelapsed(by: number, target: number): boolean {
    if (contact.lastSilent(by, target) <= (lastMember.get(by)?.get(target) ?? -Infinity)) return false;
    const lastDown = host(target).hasDaemon ? (startedAt.get(target) ?? -Infinity) : now();
    return Math.max(lastDown, contact.lastLate(by, target)) >= now() - deadtime;
  }

  function exemptionOf(
    by: number,
    others: readonly number[],
    target: number,
    since: Millis,
  ): Exemption | undefined {
    // DRBD's request is no reason in itself, and a link that has recovered needs no fence.
    const rejoinedAt = (admittedAt.get(by)?.get(target) ?? -Infinity) + keepalive;
    if (deps.lastStorageFault(target) >= Math.max(now() - deadtime, rejoinedAt)) return 'storage-fence';
    return others.some((id) => contact.lastImpaired(id, target) >= since) ? 'impaired-node' : undefined;
  }

  /** Reports a needless fence. Returns false if a fault of the host or its sessions prevents a verdict. */
  function judgeNeed(by: number, target: number): boolean {
    const members = host(by).daemon?.activeView?.members.map(({ id }) => id) ?? [by];
    dropMinorityProofs(by);
    const holder = findProof(members, target);
    if (holder !== undefined)
      report('L2', `node ${by} is fencing node ${target} although node ${holder} saw it leave cleanly`);
    const since = now() - DEADTIMES_TO_RECOVER * deadtime;
    const others = members.filter((id) => id !== target);
    // An old fault that the target has recovered from would otherwise hide an early fence without evidence.
    const rejoinedAt = config.heartbeat.fastFailover === true ? admittedAt.get(by)?.get(target) : undefined;
    const faultSince = Math.max(since, rejoinedAt ?? -Infinity);
    if (
      others.some(
        (id) => Math.max(contact.lastSilent(id, target), deps.lastEvidence(id, target)) >= faultSince,
      )
    )
      return true;
    if (hasRelapsed(by, target) || deps.isMisreported(target)) return true;
    const exemption = exemptionOf(by, others, target, since);
    if (exemption !== undefined) {
      deps.exempt(exemption);
      return exemption !== 'impaired-node';
    }
    if (deps.failedStops.lastReason(target) >= since) deps.failedStops.judge(target, since);
    else report('L2', `node ${by} is fencing node ${target} although that node is healthy and in contact`);
    return true;
  }

  return {
    left(node) {
      // The record of a daemon that never joined is from an earlier departure.
      if (!joined.has(node)) return;
      // An earlier leaver may now return and continue without fencing this node.
      for (const { holders } of proofs.values()) holders.delete(node);
      const hasProof = (id: number): boolean =>
        nodeRecord(toLedger(readLedger(host(id).disk)?.records ?? []), node).standing === 'left';
      // A departure can take long, and a node that has booted during that time no longer trusts its record.
      const holders = [...joined].filter((id) => id !== node && host(id).hasDaemon && hasProof(id));
      if (hasProof(node)) proofs.set(node, { at: now(), holders: new Set(holders) });
    },
    began(node) {
      proofs.delete(node);
      joined.delete(node);
      // A new daemon only inherits the proofs of a predecessor that had quorum a moment ago.
      if (now() - (quorateAt.get(node) ?? -Infinity) > deadtime / 2)
        for (const { holders } of proofs.values()) holders.delete(node);
      startedAt.set(node, now());
    },
    sample() {
      for (const { id } of config.nodes) {
        const view = host(id).daemon?.activeView;
        if (view === undefined) continue;
        dropMinorityProofs(id);
        dropVoidProofs(view.members.map((member) => member.id));
        joined.add(id);
        const members = view.members.map((member) => member.id);
        for (const member of members) {
          const wasAbsent = now() - (lastMember.get(id)?.get(member) ?? -Infinity) > keepalive;
          if (wasAbsent) admittedAt.get(id)?.set(member, now() - keepalive);
          lastMember.get(id)?.set(member, now());
        }
        if (deps.hasQuorum(id)) quorateAt.set(id, now());
        else dropContestedProofs(members);
      }
      // Stored proof is not trusted after a boot or a long absence, because the departed node may have returned since.
      for (const { holders } of proofs.values())
        for (const id of holders)
          if (!host(id).powered || now() - host(id).lastLife > deadtime / 2) holders.delete(id);
    },
    fired(by, target) {
      const firedAt = now();
      const { losses, hasDaemon } = host(by);
      const isRequested = deps.isRequested(target);
      const weakness = config.nodes.length > 2 && hasDaemon ? deps.weakness(by, target) : undefined;
      if (weakness !== undefined && !isRequested)
        report('L2', `node ${by} is fencing node ${target} although ${weakness}`);
      const isJudged = !isRequested && (!host(target).powered || judgeNeed(by, target));
      return () => {
        const isSlow = now() - firedAt > allowedTime();
        const hit = lastHit.get(by);
        lastHit.set(target, { by, losses: host(target).losses + 1, firedAt, isRequested, isSlow });
        // The node was fenced by its target after it had sent its own command.
        const crossed = hit?.by === target && hit.losses > losses && hit.losses === host(by).losses;
        if (crossed && !host(by).powered && !isRequested && !hit.isRequested) {
          const wasFirstSlow = hit.firedAt < firedAt ? hit.isSlow : isSlow;
          if (wasFirstSlow && config.quorum.twoNode) deps.exempt('mutual-fence');
          else report('L2', `nodes ${by} and ${target} fenced each other, and both are off`);
        }
        return isJudged && !isSlow;
      };
    },
  };
}
