/** Constructs the fencing of one view, with the delays and permissions that apply to the cluster. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { currentFence } from '#src/cluster/fencing/being-fenced.ts';
import { createFenceController, type FenceController } from '#src/cluster/fencing/controller.ts';
import { isFencedAgain } from '#src/cluster/fencing/false-fence.ts';
import { delayKeptEvent } from '#src/cluster/fencing/messages.ts';
import { createRaceController, type RaceController } from '#src/cluster/fencing/race-controller.ts';
import type { FenceControllerDeps } from '#src/cluster/fencing/run/deps.ts';
import { createSelfFenceTimeouts } from '#src/cluster/fencing/self-fence-timeout.ts';
import type { Submit } from '#src/cluster/ledger/directive-effects.ts';
import { awaitsFence, fenceId } from '#src/cluster/ledger/records.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { ReadBmcTimer } from '#src/fencing/bmc-watchdog.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import type { Membership } from '#src/membership/membership.ts';
import { heardAs } from '#src/membership/peer-machine.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export interface ViewFencesDeps
  extends Pick<NodeContext, 'clock' | 'self' | 'config' | 'emit'>,
    Pick<
      FenceControllerDeps,
      | 'powerOn'
      | 'startFence'
      | 'agentsGone'
      | 'answersPing'
      | 'isHostSilent'
      | 'bootTimeLeft'
      | 'evidence'
      | 'changed'
    > {
  readonly view: View;
  /** The ledger that all members have stored. */
  readonly ledger: Ledger;
  /** The ledger as this node had stored it before the members' reports were merged into it. */
  readonly ledgerBeforeReports: Ledger;
  /**
   * The ledger without the last change of the previous view, if it is uncertain whether all members stored that change.
   */
  readonly ledgerBeforeDoubt: Ledger | undefined;
  readonly membership: Pick<
    Membership,
    'peer' | 'couldJoin' | 'lacksDaemon' | 'keeperBoot' | 'isHeldUnwritable' | 'membersSince'
  >;
  readonly quorum: Pick<
    QuorumController,
    | 'verdict'
    | 'lacksWitness'
    | 'isIndependent'
    | 'isBoundByTerms'
    | 'permit'
    | 'afterGrace'
    | 'cutOff'
    | 'bmcTimer'
    | 'witnessSilence'
  >;
  readonly rpc: Pick<ClusterRpc, 'fence' | 'echoAge'>;
  readonly readBmcTimer: ReadBmcTimer;
  readonly fenceAsked: (node: NodeId) => RequestedFenceAction | undefined;
  /** See DurableBox.knowsPast. */
  readonly knowsPast: () => boolean;
  /** See LifeSign.since. */
  readonly resumedSince: () => Millis | undefined;
  readonly submit: Submit;
}

interface Hooks
  extends Pick<FenceControllerDeps, 'fenced' | 'powerOnAfter' | 'whySpared'>,
    Pick<NodeContext, 'nodeName'> {
  readonly isStopped: () => boolean;
}

export function createViewFences(deps: ViewFencesDeps & Hooks): {
  readonly fences: FenceController;
  readonly selfFences: ReturnType<typeof createSelfFenceTimeouts>;
} {
  const { self, view, config, ledger, clock, nodeName } = deps;
  /** The time at which this node decided that the view should have exactly these members (monotonic ms). */
  const wantedSince = deps.membership.membersSince;
  /** Time in ms since the node's last heartbeat on any link; Infinity if there was none. */
  const silentFor = (node: NodeId): Millis => deps.membership.peer(node)?.silentFor ?? Infinity;

  function mustBeFenced(id: NodeId): boolean {
    const incarnation = deps.membership.peer(id)?.incarnation;
    return incarnation !== undefined && isFencedAgain(ledger, { id, incarnation });
  }

  function grace(node: NodeId): { readonly delay: Millis; readonly why: string } {
    const { postFailDelay, postJoinDelay = 0 } = config().fencing;
    const neverCame = currentFence(ledger, node)?.lookFirst === true;
    return neverCame && postJoinDelay > postFailDelay
      ? { delay: postJoinDelay, why: 'post_join_delay' }
      : { delay: postFailDelay, why: 'post_fail_delay' };
  }

  const { quorate, reason, isContested } = deps.quorum.verdict(view);

  /**
   * Only one view has the witness's vote, so it needs no race. The exception is a peer that still runs without the
   * witness, because a change has not reached it.
   */
  function raceOfTwo(): RaceController | undefined {
    const { nodes } = config();
    const peer = partnerOf(nodes, self)?.id;
    // A node without a vote has no quorum on its own, so its loss begins no race.
    if (peer === undefined || (nodes.length > 2 && !awaitsFence(ledger, peer))) return undefined;
    if (isContested !== true && deps.membership.peer(peer)?.heartbeat?.race?.twoNode !== true)
      return undefined;
    return createRaceController({
      ...deps,
      peer,
      mayBeOutdated: deps.membership.peer(peer)?.unheardFor === undefined || !deps.knowsPast(),
      // The ledger without reports is used so that both sides compute the same fencing priorities.
      ledger: deps.ledgerBeforeReports,
      times() {
        // This node's previous daemon may have received heartbeats from the peer until it exited.
        const silent = Math.min(silentFor(peer), deps.resumedSince() ?? Infinity);
        if (silent === Infinity) return undefined;
        const knownFor = clock.now() - wantedSince;
        const { unheardFor, restarted = false } = deps.membership.peer(peer) ?? {};
        return { knownFor, silentFor: silent, unheardFor, restarted };
      },
      isRefuted: currentFence(ledger, peer)?.refuted === true,
      lastHeard: () => deps.membership.peer(peer)?.heartbeat,
      evidence: () => deps.evidence?.(peer),
      async readPeerTimer(cancel) {
        const node = config().nodes.find(({ id }) => id === peer);
        return node === undefined ? 'cluster.xml has no such node' : deps.readBmcTimer(node, cancel);
      },
      delayKept(why) {
        if (!deps.isStopped())
          deps.emit(delayKeptEvent(nodeName(peer), fenceId(view.epoch.number, peer), why));
      },
      postponed: (wait) => fences.awaitingTurn(peer, wait),
      feedBeforeFence: deps.quorum.bmcTimer.feedBeforeFence,
      stalledUntil: deps.quorum.bmcTimer.stalledUntil,
      grace: () => grace(peer).delay,
      cutOff: deps.quorum.cutOff,
      permit: deps.quorum.permit(peer),
    });
  }

  const race = raceOfTwo();
  const fences: FenceController = createFenceController({
    ...deps,
    epoch: view.epoch,
    forbidden: quorate ? undefined : reason,
    ready: async () => race?.recheck(),
    delay: (node) => race?.delay() ?? grace(node),
    permit: (node) => deps.quorum.afterGrace(node, race?.permit ?? deps.quorum.permit(node)),
    ...(race && { turns: race }),
    helpers: view.members.map(({ id }) => id).filter((id) => id !== self),
    askToFence: (member, order, timeout) => deps.rpc.fence(view, member, order, timeout),
    returned: (node) => deps.membership.couldJoin(node) && !mustBeFenced(node),
    cannotJoin(node) {
      if (deps.membership.keeperBoot(node) !== undefined) return true;
      const peer = deps.membership.peer(node);
      const { contained, servesNothing } = peer?.heartbeat ?? {};
      return heardAs(peer) !== undefined && (contained === true || servesNothing === true);
    },
    asked: deps.fenceAsked,
    silentFor,
  });
  const selfFences = createSelfFenceTimeouts({
    ...deps,
    fences,
    isBoundByTerms: (node) => deps.quorum.isBoundByTerms(view, node),
    echoAge: (member, node) => deps.rpc.echoAge(view, member, node),
    witnessSilence: deps.quorum.witnessSilence,
  });
  return { fences, selfFences };
}
