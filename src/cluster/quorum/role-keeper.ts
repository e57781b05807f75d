/** Keeps the record in ledger/witness-role.ts up to date during one view. Runs on the coordinator. */
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createLoop, type Loop } from '#src/cluster/base/monitor.ts';
import {
  isIndependent,
  isRoleInvalid,
  isWaivable,
  isWitnessedPair,
  WITNESS_ROLE_KEY,
  type WitnessRole,
  witnessRole,
} from '#src/cluster/ledger/witness-role.ts';
import { isStorageMethod } from '#src/config/fencing/storage-agents.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { sameJson } from '#src/host/json.ts';
import type { Millis } from '#src/host/ports.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import { hasAbility, type PeerView } from '#src/membership/peer-view.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import { isRenewal, neutralRole, roleAlone, roleTogether, type TogetherFacts } from './role-rules.ts';
import type { QuorumWatch } from './watch.ts';

export interface RoleKeeperDeps extends Pick<NodeContext, 'config' | 'clock' | 'membership' | 'emit'> {
  readonly view: View;
  /** See SurvivalKeeper. */
  readonly mayBeOutlived?: () => Promise<boolean | undefined>;
  /** See DiskManager. */
  readonly allowsWaiver?: () => boolean | undefined;
  readonly watch: Pick<QuorumWatch, 'lacksWitness' | 'hasOwnVote' | 'formerHolders'>;
}

export interface RoleKeeper {
  /**
   * Sets the member that is about to leave, if any. Its peer is made independent, so that it keeps its quorum even if the
   * witness has just failed. Returns whether the departure may be recorded.
   */
  handOver(leaver: NodeId | undefined): boolean;
  stop(): void;
}

export function startRoleKeeper(deps: RoleKeeperDeps): RoleKeeper {
  const { view, config, clock, watch } = deps;
  const { agreement } = deps.membership();
  const peer = config().nodes.find(({ id }) => id !== view.epoch.proposer);
  const boots = view.members.map(({ incarnation }) => incarnation.boot);
  const isOptional = config().quorum.witness?.optional === true;
  /** Since when both nodes have stored the neutral record, in monotonic ms. */
  let neutralSince: Millis | undefined;
  let votedAt = clock.now();
  let remaining: string | undefined;

  const store = async (role: WitnessRole | null): Promise<boolean> =>
    !loop.stopped.aborted && agreement.replicate(new Map([[WITNESS_ROLE_KEY, role]]));

  /** During a change of cluster.xml, the peer may still run without a witness. */
  function hasNoWitness({ heartbeat }: PeerView): boolean {
    return heartbeat?.race?.twoNode === true && !isIndependent(agreement.ledger, heartbeat.incarnation.boot);
  }

  function witnessState(seen: PeerView): TogetherFacts['witness'] {
    if (watch.lacksWitness() || seen.heartbeat?.lacksWitness === true) return 'unusable';
    if (!watch.hasOwnVote())
      return clock.now() - votedAt > config().heartbeat.deadtime ? 'unusable' : 'unknown';
    votedAt = clock.now();
    return hasNoWitness(seen) ? 'unknown' : 'voted';
  }

  async function together({ id }: NodeConfig): Promise<void> {
    const seen = deps.membership().peer(id);
    const lastContact = Math.max(seen?.silentFor ?? Infinity, seen?.unheardFor ?? Infinity);
    // If the peer fails together with the witness, the record must stay as it is until the witness returns.
    if (seen === undefined || lastContact > (MISSED_KEEPALIVES + 1) * config().heartbeat.keepalive) return;
    if (view.members.some((member) => nodeRecord(agreement.ledger, member.id).standing === 'left')) return;
    const current = witnessRole(agreement.ledger);
    const isAccepted = isOptional && hasAbility(seen, 'optional-witness');
    const wanted = roleTogether({
      epoch: view.epoch,
      boots,
      isOptional: isAccepted,
      isWaivable:
        hasAbility(seen, 'allows-waiver') && (deps.allowsWaiver?.() ?? isWaivable(agreement.ledger)),
      witness: witnessState(seen),
      remaining,
    });
    if (sameJson(wanted, current)) return;
    if (isRenewal(current, wanted, view.epoch) && !hasNoWitness(seen)) {
      // The current record stays valid until the vote has moved.
      if (wanted.lastVote === undefined) return;
    } else if (wanted.optional || current.optional) {
      if (neutralSince === undefined) {
        if (!(await store(neutralRole(current, wanted)))) return;
        neutralSince = clock.now();
      }
      // An independent node has fed its watchdog unconditionally until now, and a timeout counts from the last heartbeat.
      if (wanted.independent === undefined && lastContact >= clock.now() - neutralSince) return;
    }
    neutralSince = undefined;
    if ((await store(wanted)) && wanted.independent?.length === boots.length)
      deps.emit({
        name: 'witness.suspended',
        message: 'the nodes use the two-node rule until the witness is usable again',
      });
  }

  async function alone(node: NodeConfig): Promise<void> {
    // Only both nodes together can replace an invalid record, because the peer may rely on its contents.
    if (!watch.hasOwnVote() || isRoleInvalid(agreement.ledger)) return;
    const mayBeOutlived = await (deps.mayBeOutlived?.() ?? false);
    if (!watch.hasOwnVote()) return;
    const current = witnessRole(agreement.ledger);
    const { standing, incarnation } = nodeRecord(agreement.ledger, node.id);
    const survivesFence = node.fence.some((method) => isStorageMethod(node, method));
    const wanted = roleAlone(current, {
      boot: boots[0] ?? '',
      isOptional,
      mayBeOutlived,
      peerVote: watch.formerHolders(view.epoch).find((former) => former.node === node.id)?.epoch,
      peer: { standing, boot: incarnation?.boot, survivesFence },
    });
    if (!sameJson(wanted, current)) await store(wanted);
  }

  /** After a change of cluster.xml, the record is removed once every node has given up its independence. */
  async function remove(): Promise<void> {
    if (view.members.length < config().nodes.length || agreement.ledger.get(WITNESS_ROLE_KEY)?.value == null)
      return;
    if (await store(neutralRole(witnessRole(agreement.ledger), {}))) await store(null);
  }

  const loop: Loop = createLoop(clock, async () => {
    if (peer !== undefined) await (view.members.length > 1 ? together(peer) : alone(peer));
    return config().heartbeat.keepalive / (neutralSince === undefined ? 1 : 4);
  });
  if (isWitnessedPair(config())) loop.start();
  else void remove();
  return {
    handOver(leaver) {
      const isPossible =
        isOptional &&
        isWitnessedPair(config()) &&
        peer !== undefined &&
        view.members.length > 1 &&
        hasAbility(deps.membership().peer(peer.id), 'hands-over');
      const other = view.members.find(({ id }) => id !== leaver);
      remaining = isPossible && leaver !== undefined ? other?.incarnation.boot : undefined;
      // The latest record differs from the committed one while the independence is being withdrawn.
      const ledgers = [agreement.ledger, committedLedger(agreement)];
      return remaining === undefined || ledgers.every((ledger) => isIndependent(ledger, remaining));
    },
    stop: loop.stop,
  };
}
