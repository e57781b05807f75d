/**
 * Negotiates with a live member that DRBD has lost, so that no node has to be fenced: the peer outdates its copy, and this
 * node continues. If this node is cut off from its clients and the peer is not, the copy is left intact for a takeover.
 */
import { type Millis, pause, waitAtMost } from '#src/base/ports.ts';
import { canTakeOver, whyUnhealthy } from '#src/cluster/fencing/host-rank.ts';
import { lacksCarrier } from '#src/cluster/ledger/network-records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { DrbdCall, PeerReply } from './call.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';
import type { PeerCopy } from './decision.ts';

interface LivePeerDeps extends DrbdContext {
  readonly copies: CopyTracker;
  /** See DrbdClaiming.mayYield. */
  readonly mayYield: () => boolean;
  /** See MissedCalls. */
  readonly suspendedFor: (resource: string) => Millis;
  /** See MigrationAborter.abort. */
  readonly abortMigrations: (resource: string, peer: Member) => void;
  /** Resolves when the disk of the state directory has responded to a write. */
  readonly probeStateDisk: () => Promise<void>;
}

export interface LivePeer {
  /** The result of the negotiation so far. Undefined if the call cannot be settled by outdating. */
  copyOf(call: DrbdCall, isPrimary: boolean): PeerCopy | undefined;
  /** Continues the negotiation, and pokes the call when there is a result. Must be repeated until the call is settled. */
  negotiate(call: DrbdCall, node: NodeConfig, isPrimary: boolean): void;
}

/**
 * The time from a loss to the first request. With `ping-int 2`, all resources have detected the loss by then, and a lost carrier
 * has been noticed. A host whose links fail in quick succession also leaves its peer able to take over.
 */
const SETTLE_MS: Millis = 2_500;
const REPEAT_MS: Millis = 500;
/** How long a result that may still improve delays a fence. By default, an idle Secondary needs 20 s to detect a loss. */
const PATIENCE_MS: Readonly<Partial<Record<PeerReply['state'], Millis>>> = {
  connected: 30_000,
  outdated: 30_000,
  silent: 5_000,
};
/**
 * How long after DRBD's call a peer with a stalled disk is spared. With the 9 s that precede the call, it has as much time as
 * with DRBD's default `ko-count`, which is enough for a SCSI timeout and a retry.
 */
const STALL_MS: Millis = 50_000;
/** A node that cannot store the ledger has lost its view after this many deadtimes. */
const PROBE_DEADTIMES = 6;

interface Negotiation {
  /** The open calls, and whether this node is Primary for them. Each request covers all of them. */
  readonly calls: Map<DrbdCall, boolean>;
  isBusy: boolean;
  /** When the last request ended, in monotonic ms. */
  endedAt: Millis;
}

export function createLivePeer(deps: LivePeerDeps): LivePeer {
  const { clock, config, self } = deps;
  const negotiations = new Map<NodeId, Negotiation>();

  /**
   * Only the handler's answer is checked by the kernel, which ignores it if DRBD has reconnected in the meantime. Every
   * other case relies on the ledger, which covers only the resources in cluster.xml.
   */
  function applies({ note, state }: DrbdCall, isPrimary: boolean): boolean {
    if (!deps.isConfigured(note.resource)) return isPrimary && state === 'held';
    return isPrimary || deps.copies.whyStale(note.resource) === undefined;
  }

  /** Returns undefined unless this node is cut off and the peer could take over. */
  async function offerToYield(peer: Member): Promise<PeerReply | undefined> {
    const sign = await deps.cutOff();
    const { agreement } = deps.membership();
    const facts = { config: config(), ledger: committedLedger(agreement), view: agreement.activeView };
    const why = whyUnhealthy(facts, self.id, undefined, lacksCarrier) ?? sign;
    if (why === undefined || !deps.mayYield() || !canTakeOver(facts, peer.id, self.id)) return undefined;
    const reply = await deps.ask(peer, 'cut-off', {});
    if (reply instanceof Error) return silent(reply);
    return reply.sign === undefined ? { state: 'healthier', why } : undefined;
  }

  async function request(peer: Member, resources: readonly string[]): Promise<(name: string) => PeerReply> {
    const reply = await deps.ask(peer, 'drbd-outdate', { resources });
    if (reply instanceof Error) return () => silent(reply);
    const { copies } = reply;
    return (name) => {
      const found = Object.hasOwn(copies, name) ? copies[name] : undefined;
      if (found === undefined) return { state: 'refused', why: 'has not reported the state of its copy' };
      if (found.state !== 'detached')
        return { state: found.state, why: found.why, isStalled: found.isStalled };
      return { state: deps.isConfigured(name) ? 'outdated' : 'refused', why: found.why };
    };
  }

  async function round(peer: Member, open: Negotiation['calls']): Promise<void> {
    const offer = [...open.values()].includes(true) ? await offerToYield(peer) : undefined;
    // A reply applies only to a loss that DRBD reported before the request was sent.
    const calls = [...open.keys()].flatMap((call) => (needsReply(call) ? { call, loss: call.loss } : []));
    const resources = calls.map(({ call }) => call.note.resource);
    const replyFor = offer === undefined ? await request(peer, resources) : (): PeerReply => offer;
    let isNewlyRefused = false;
    const alone: string[] = [];
    for (const { call, loss } of calls) {
      if (call.loss !== loss || !needsReply(call) || deps.cancel.aborted) continue;
      const reply = replyFor(call.note.resource);
      const before = call.reply?.state === reply.state ? call.reply : undefined;
      // A peer whose disk has just recovered needs time to end a migration or to reconnect.
      const isStalled = reply.isStalled ?? call.reply?.isStalled;
      call.reply = { ...reply, isStalled, since: before?.since ?? clock.now() };
      isNewlyRefused ||= reply.state === 'refused' && before === undefined;
      if (reply.state === 'refused') deps.abortMigrations(call.note.resource, peer);
      if (reply.state === 'outdated') alone.push(call.note.resource);
    }
    // One ledger change covers all of them.
    if (alone.length > 0) deps.copies.announceAlone(alone);
    if (isNewlyRefused) deps.checkDevices();
  }

  /** The start of the handler, which takes seconds on a busy host, is part of the wait. */
  function settlingTime(calls: Negotiation['calls']): Millis {
    const left = [...calls.keys()].filter(needsReply).map(({ note, askedAt }) => {
      const handlerTime = deps.suspendedFor(note.resource) - (clock.now() - askedAt);
      return SETTLE_MS - Math.max(0, handlerTime);
    });
    return Math.max(0, ...left);
  }

  async function run(peer: NodeId, negotiation: Negotiation, isNewLoss: boolean): Promise<void> {
    const { calls } = negotiation;
    negotiation.isBusy = true;
    const limit = PROBE_DEADTIMES * config().heartbeat.deadtime;
    // A node whose state disk hangs may have to be fenced, and the peer then needs its copies.
    const probe = isNewLoss ? waitAtMost(clock, limit, deps.probeStateDisk(), deps.cancel) : undefined;
    await pause(clock, isNewLoss ? settlingTime(calls) : REPEAT_MS, deps.cancel);
    if ([...calls.keys()].some(({ note }) => deps.isConfigured(note.resource))) await probe;
    for (const call of calls.keys()) if (!needsReply(call)) calls.delete(call);
    const member = deps.membership().agreement.activeView?.members.find(({ id }) => id === peer);
    const isPossible = member !== undefined && calls.size > 0 && !deps.cancel.aborted;
    if (isPossible) await round(member, calls);
    negotiation.isBusy = false;
    if (!isPossible) return;
    negotiation.endedAt = clock.now();
    for (const call of calls.keys()) call.poke();
  }

  return {
    copyOf(call, isPrimary) {
      if (!applies(call, isPrimary)) return undefined;
      if (call.reply === undefined) return { state: 'pending', why: 'is being asked to outdate its copy' };
      const { state, why, since, isStalled } = call.reply;
      if (state === 'healthier') return { state, why };
      if (state === 'outdated' && deps.copies.isAnnounced(call.note.resource)) return { state, why };
      const isSpared = isPrimary && isStalled === true && clock.now() - call.askedAt < STALL_MS;
      return {
        state: isSpared || clock.now() - since < (PATIENCE_MS[state] ?? 0) ? 'pending' : 'refused',
        why: state === 'outdated' ? `${why}, which is not in the ledger yet` : why,
      };
    },
    negotiate(call, { id }, isPrimary) {
      if (!applies(call, isPrimary) || !needsReply(call)) return;
      const negotiation = negotiations.getOrInsertComputed(id, () => ({
        calls: new Map(),
        isBusy: false,
        endedAt: -Infinity,
      }));
      negotiation.calls.set(call, isPrimary);
      if (negotiation.isBusy) return;
      const isNewLoss = isPrimary && clock.now() - negotiation.endedAt > 2 * SETTLE_MS;
      void run(id, negotiation, isNewLoss);
    },
  };
}

function needsReply({ state, reply }: DrbdCall): boolean {
  return (state === 'held' || state === 'frozen') && reply?.state !== 'outdated';
}

function silent({ message }: Error): PeerReply {
  return { state: 'silent', why: `did not reply (${message})` };
}
