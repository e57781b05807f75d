/**
 * Implements `fast_failover`. As soon as a peer misses a heartbeat on all links, the node that would fence it probes the
 * peer's kernel. If the kernel does not respond either, it reads the peer's BMC, and declares the peer dead if the power
 * is off or the BMC timer is no longer fed. In every other case the deadtime applies.
 */
import { type Cancel, type HostNetwork, type Millis, type Probes, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { type Evidence, type EvidenceQuery, findEvidence } from '#src/fencing/evidence.ts';
import { sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { isHeard, OVERDUE } from '#src/membership/peer-machine.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';
import type { DeviceMonitor } from './device-monitor.ts';
import { type LivenessChecks, SILENT_AFTER } from './liveness.ts';
import { evidenceText } from './messages.ts';
import { peerSilence } from './race-weights.ts';

export interface EvidenceWatch extends Monitor {
  isInvestigating(node: NodeId): boolean;
  /** The evidence on which the node was declared dead, unless it has sent a heartbeat since. */
  of(node: NodeId): Evidence | undefined;
}

export interface EvidenceWatchDeps
  extends Pick<NodeContext, 'self' | 'config' | 'membership' | 'log'>,
    Pick<EvidenceQuery, 'readTimer'> {
  readonly ports: EvidenceQuery['ports'] & { readonly probes?: Probes; readonly network: HostNetwork };
  /** Whether the witness responds and grants its vote to this node's view, or is not needed. */
  readonly hasWitnessVote: () => boolean;
  readonly liveness: Pick<LivenessChecks, 'watch' | 'signOfLife' | 'of'>;
  readonly devices: Pick<DeviceMonitor, 'wouldFence' | 'connect' | 'logIn' | 'checkOpen'>;
}

/** The pause between two rounds of an investigation, unless the watchdog may provide evidence sooner. */
const ROUND_PAUSE: Millis = 750;
const MAX_ROUNDS = 10;
/** If a link flaps, at most this many investigations per peer contact its BMC within BUDGET_PERIOD. */
const BUDGET = 3;
const BUDGET_PERIOD: Millis = 60_000;

export function createEvidenceWatch(deps: EvidenceWatchDeps): EvidenceWatch {
  const { config, membership, ports, liveness, devices } = deps;
  const { clock } = ports;
  const running = new Set<NodeId>();
  /** When the latest investigation of each peer began. A period of silence is investigated only once. */
  const began = new Map<NodeId, Millis>();
  const logins = new Map<NodeId, readonly Millis[]>();
  const found = new Map<NodeId, { readonly evidence: Evidence; readonly of: Incarnation | undefined }>();
  /** Each heartbeat postpones the check of its sender, so these timers expire only after a missed one. */
  const timers = new Map<NodeId, Cancel>();
  const stopping = new AbortController();
  const stopped = stopping.signal;

  const silentFor = (id: NodeId): Millis => membership().peer(id)?.silentFor ?? Infinity;
  const isSilentSince = (id: NodeId, at: Millis): boolean => silentFor(id) > clock.now() - at;
  const incarnationOf = (id: NodeId): Incarnation | undefined =>
    membership().peer(id)?.heartbeat?.incarnation;

  /** A peer whose last heartbeat named another view may already have sent a power-off command to this node. */
  function isCandidate(id: NodeId): boolean {
    if (!config().heartbeat.fastFailover) return false;
    const peer = membership().peer(id);
    const isInView = sameEpoch(peer?.heartbeat?.view, membership().agreement.activeView?.epoch);
    const isHeld = membership().held(id) !== undefined;
    return isHeard(peer?.state) && isInView && !isHeld && devices.wouldFence(id) === true && keepsQuorum(id);
  }

  /**
   * Without quorum, an early verdict would lead to no fence, and would only stop the services here sooner. The witness
   * passes its vote to the next view of any current holder.
   */
  function keepsQuorum(lost: NodeId): boolean {
    const { activeView } = membership().agreement;
    const others = activeView?.members.flatMap(({ id }) => (id === lost ? [] : id)) ?? [];
    return judgeQuorum(votesOf(config()), others, deps.hasWitnessVote()).quorate;
  }

  /**
   * No daemon survives a power-off, so a heartbeat from the same daemon shows that a reading of off was false. The device
   * would otherwise confirm the fence during the next short interruption.
   */
  function dropRefutedEvidence(): void {
    for (const [id, { evidence, of }] of found) {
      if (isSilentSince(id, evidence.askedAt)) continue;
      found.delete(id);
      // A new daemon ends the silence before its incarnation is accepted, but it does not appear on the links until then.
      const ago = clock.now() - evidence.askedAt;
      const wasHeard = membership()
        .peer(id)
        ?.links.some((link) => (link.silentFor ?? Infinity) <= ago);
      if (evidence.kind === 'off' && wasHeard === true && sameIncarnation(of, incarnationOf(id)))
        liveness.of(id).contradicted(evidence.devices, 'it has sent heartbeats since');
    }
  }

  function checkWhenOverdue(id: NodeId, silence: Millis = 0): void {
    timers.get(id)?.();
    const delay = Math.ceil(OVERDUE * config().heartbeat.keepalive - silence);
    if (!stopped.aborted)
      timers.set(
        id,
        clock.after(delay, () => check(id)),
      );
  }

  function check(id: NodeId): void {
    const node = config().nodes.find((one) => one.id === id);
    if (node === undefined || !isHeard(membership().peer(id)?.state)) return;
    const isOverdue = silentFor(id) >= OVERDUE * config().heartbeat.keepalive;
    checkWhenOverdue(id, isOverdue ? 0 : silentFor(id));
    if (!isOverdue || running.has(id) || isSilentSince(id, began.get(id) ?? -Infinity) || !isCandidate(id))
      return;
    running.add(id);
    void investigate(node).finally(() => running.delete(id));
  }

  /**
   * Whether the host accepts or refuses a TCP connection. Unlike ping, that must pass the firewalls of a working cluster.
   * A probe that could not be sent is treated as a response, because it shows nothing.
   */
  async function acceptsConnections({ addresses }: NodeConfig): Promise<boolean> {
    const own = config().nodes.find(({ id }) => id === deps.self)?.addresses;
    const results = await Promise.all(
      addresses.map(async ({ ip, port }, link) =>
        ports.probes?.connect(own?.[link]?.ip, { host: ip, port }, SILENT_AFTER),
      ),
    );
    return results.some((result) => result === 'open' || result === 'refused' || result === 'untested');
  }

  async function responds(node: NodeConfig): Promise<boolean> {
    liveness.watch(node.id);
    const [accepts] = await Promise.all([acceptsConnections(node), pause(clock, SILENT_AFTER)]);
    return accepts || (await liveness.signOfLife(node, stopped)) !== undefined;
  }

  function takeBudget(id: NodeId): boolean {
    const recent = (logins.get(id) ?? []).filter((at) => clock.now() - at < BUDGET_PERIOD);
    if (recent.length >= BUDGET) return false;
    logins.set(id, [...recent, clock.now()]);
    return true;
  }

  function queryFor(node: NodeConfig): EvidenceQuery {
    const { nodes, heartbeat: timing } = config();
    const doubted = doubtedDevices(nodes, membership().agreement.ledger, node);
    const silence = (): ReturnType<EvidenceQuery['silence']> => {
      const peer = membership().peer(node.id);
      return peerSilence(timing, peer?.heartbeat, peer);
    };
    return { ports, readTimer: deps.readTimer, node, timing, doubted, silence };
  }

  async function investigate(node: NodeConfig): Promise<void> {
    const since = clock.now();
    began.set(node.id, since);
    const isOpen = (): boolean => !stopped.aborted && isSilentSince(node.id, since) && isCandidate(node.id);
    let hasSessions = false;
    let reason = 'the check did not finish in time';
    // A TLS handshake takes longer than the probe of the kernel.
    devices.connect(node.name);
    for (let round = 0; round < MAX_ROUNDS && isOpen(); round += 1) {
      let wait = ROUND_PAUSE;
      if (await responds(node)) reason = 'its kernel responds';
      else if (isOpen()) {
        if (!hasSessions && !takeBudget(node.id)) {
          reason = `its BMC has already been read ${BUDGET} times in the last minute`;
          break;
        }
        // With open sessions, the readings and the fence need no login.
        if (!hasSessions) await devices.logIn(node.name);
        hasSessions = true;
        // The fence race needs the carriers, and must not wait for them.
        void ports.network.refresh();
        const result = await findEvidence(queryFor(node), stopped);
        if (result.kind === 'none') [wait, reason] = [Math.min(wait, result.wait), result.reason];
        else if ((await liveness.signOfLife(node, stopped)) === undefined && isOpen()) {
          found.set(node.id, { evidence: result, of: incarnationOf(node.id) });
          if (membership().declareDead(node.id, evidenceText(result))) return;
        }
      }
      if (isOpen()) await pause(clock, wait, stopped);
    }
    if (stopped.aborted) return;
    if (isSilentSince(node.id, since))
      deps.log.info({ node: node.name, reason }, 'no evidence for a fast failover');
    else if (hasSessions) devices.checkOpen(node.name);
  }

  return {
    heard({ sender }) {
      dropRefutedEvidence();
      if (config().heartbeat.fastFailover) checkWhenOverdue(sender);
    },
    isInvestigating: (node) => running.has(node),
    of(node) {
      const evidence = found.get(node)?.evidence;
      return evidence !== undefined && isSilentSince(node, evidence.askedAt) ? evidence : undefined;
    },
    stop() {
      stopping.abort();
      for (const cancel of timers.values()) cancel();
    },
  };
}
