/**
 * Negotiates with a live member that DRBD has lost, so that no node has to be fenced: the peer outdates its copy, and this
 * node continues. If this node is cut off from its clients and the peer is not, the copy is left intact for a takeover.
 */
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { CUT_OFF_QUESTION, OUTDATE_QUESTION } from '#src/cluster/base/member-questions.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { DrbdCall } from './call.ts';
import type { CopyTracker } from './copy-tracker.ts';
import type { PeerCopy } from './decision.ts';
import { canTakeOver, whyUnhealthy } from './host-rank.ts';
import type { OutdateReply } from './outdate.ts';

export interface LivePeerDeps extends Pick<NodeContext, 'clock' | 'config' | 'membership'> {
  readonly self: NodeId;
  readonly ask: ClusterRpc['ask'];
  /** Resolves with the evidence that this node is cut off. It is more recent than the ledger, whose updates a failed link delays. */
  readonly cutOff: () => Promise<string | undefined>;
  /** Tests the fence devices, so that the ledger shows which node could fence the other. */
  readonly checkDevices: () => void;
  readonly copies: Pick<CopyTracker, 'announceAlone' | 'isAnnounced' | 'whyStale'>;
  /** Whether the resource is in cluster.xml. */
  readonly isConfigured: (resource: string) => boolean;
  /** See DrbdClaiming.mayYield. */
  readonly mayYield: () => boolean;
  readonly cancel: AbortSignal;
}

export interface LivePeer {
  /** The result of the negotiation so far. Undefined if the call cannot be settled by outdating. */
  copyOf(call: DrbdCall, isPrimary: boolean): PeerCopy | undefined;
  /** Continues the negotiation, and pokes the call when there is a result. Must be repeated until the call is settled. */
  negotiate(call: DrbdCall, peer: NodeConfig, isPrimary: boolean): void;
}

/**
 * The delay before the first request. A lost carrier has been detected by then, and a host whose links fail one after the
 * other has not yet destroyed its peer's ability to take over. The other resources join the same request.
 */
const SETTLE_MS: Millis = 1_500;
const REPEAT_MS: Millis = 500;
const REPLY_TIMEOUT_MS: Millis = 10_000;

export function createLivePeer(deps: LivePeerDeps): LivePeer {
  const { clock, config, self } = deps;
  /** The calls for the next request to each peer, and whether they are Primary. Present while requests are being sent. */
  const queues = new Map<NodeId, Map<DrbdCall, boolean>>();

  /**
   * Only the handler's answer is checked by the kernel, which ignores it if DRBD has reconnected in the meantime. Every
   * other case relies on the ledger, which covers only the resources in cluster.xml.
   */
  function applies({ note, state }: DrbdCall, isPrimary: boolean): boolean {
    if (!deps.isConfigured(note.resource)) return isPrimary && state === 'held';
    return isPrimary || deps.copies.whyStale(note.resource) === undefined;
  }

  /** Returns why this node should yield to the peer, if it should. */
  async function whyYield(peer: Member): Promise<string | undefined> {
    const sign = await deps.cutOff();
    const { agreement } = deps.membership();
    const facts = { config: config(), ledger: committedLedger(agreement), view: agreement.activeView };
    const why = whyUnhealthy(facts, self) ?? sign;
    if (why === undefined || !deps.mayYield() || !canTakeOver(facts, peer.id, self)) return undefined;
    // An earlier release replies without a sign, so only the ledger counts for it.
    const reply = await deps.ask(peer, CUT_OFF_QUESTION, {}, REPLY_TIMEOUT_MS);
    return reply instanceof Error || (reply as { sign?: string }).sign !== undefined ? undefined : why;
  }

  async function request(peer: Member, resources: readonly string[]): Promise<(name: string) => PeerCopy> {
    const reply = await deps.ask(peer, OUTDATE_QUESTION, { resources }, REPLY_TIMEOUT_MS);
    if (reply instanceof Error) return () => ({ state: 'asked', why: `did not reply (${reply.message})` });
    const { copies = {} } = reply as Partial<OutdateReply>;
    return (name) => {
      const found = Object.hasOwn(copies, name) ? copies[name] : undefined;
      if (found === undefined)
        return { state: 'refused', why: 'runs a release that cannot outdate its copy on request' };
      if (found.state !== 'detached') return { state: found.state, why: found.why };
      return { state: deps.isConfigured(name) ? 'outdated' : 'refused', why: found.why };
    };
  }

  async function round(peer: Member, batch: ReadonlyMap<DrbdCall, boolean>): Promise<void> {
    const why = [...batch.values()].includes(true) ? await whyYield(peer) : undefined;
    // A reply applies only to a loss that DRBD reported before the request was sent.
    const calls = [...batch.keys()].flatMap((call) => (isOpen(call) ? { call, loss: call.loss } : []));
    const resultFor =
      why === undefined
        ? await request(
            peer,
            calls.map(({ call }) => call.note.resource),
          )
        : (): PeerCopy => ({ state: 'healthier', why });
    const isRefused = ({ call }: (typeof calls)[number]): boolean => call.copy?.state === 'refused';
    const wasRefused = calls.some(isRefused);
    for (const { call, loss } of calls) {
      if (call.loss !== loss || !isOpen(call) || deps.cancel.aborted) continue;
      call.copy = resultFor(call.note.resource);
      call.copyAt = clock.now();
      if (call.copy.state === 'outdated') deps.copies.announceAlone(call.note.resource);
      call.poke();
    }
    if (!wasRefused && calls.some(isRefused)) deps.checkDevices();
  }

  async function run(peer: NodeId, queue: Map<DrbdCall, boolean>, isFirst: boolean): Promise<void> {
    if (isFirst) await pause(clock, SETTLE_MS, deps.cancel);
    while (queue.size > 0 && !deps.cancel.aborted) {
      const batch = new Map([...queue].filter(([call]) => isDue(call)));
      queue.clear();
      const member = deps.membership().agreement.activeView?.members.find(({ id }) => id === peer);
      if (member !== undefined && batch.size > 0) await round(member, batch);
    }
    queues.delete(peer);
  }

  function isDue({ copy, copyAt }: DrbdCall): boolean {
    return copy === undefined || (copy.state !== 'outdated' && clock.now() - copyAt >= REPEAT_MS);
  }

  return {
    copyOf(call, isPrimary) {
      if (!applies(call, isPrimary)) return undefined;
      if (call.copy === undefined) return { state: 'asked', why: 'is being asked to outdate its copy' };
      if (call.copy.state !== 'outdated' || deps.copies.isAnnounced(call.note.resource)) return call.copy;
      return { state: 'asked', why: `${call.copy.why}, which is not in the ledger yet` };
    },
    negotiate(call, peer, isPrimary) {
      if (!applies(call, isPrimary) || !isDue(call)) return;
      const running = queues.get(peer.id);
      const queue = (running ?? new Map<DrbdCall, boolean>()).set(call, isPrimary);
      queues.set(peer.id, queue);
      if (running === undefined) void run(peer.id, queue, isPrimary && call.copy === undefined);
    },
  };
}

function isOpen({ state }: DrbdCall): boolean {
  return state === 'held' || state === 'frozen';
}
