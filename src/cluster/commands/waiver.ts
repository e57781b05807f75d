/**
 * Gives one of two nodes quorum on an operator's confirmation that its peer is off. If the witness is unusable, the node
 * becomes independent without a vote. ledger/witness-role.ts explains what a returning peer may then assume.
 */
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  isWaivable,
  isWitnessedPair,
  WITNESS_ROLE_KEY,
  type WitnessRole,
} from '#src/cluster/ledger/witness-role.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { WitnessClient } from '#src/membership/witness-client.ts';

export interface WaiverDeps extends NodeContext {
  /** See DiskManager. */
  readonly disks: { allowsWaiver(): boolean | undefined; readDefinitions(): Promise<void> };
  /** See QuorumController. */
  readonly quorum: Pick<WitnessClient, 'lastGrantTo'> & {
    mayAct(): boolean;
    lacksWitness(): boolean;
    mayFenceAtStartUp(): boolean;
  };
}

export interface Waiver {
  /** Whether this node is alone without quorum, and only a confirmation can give it quorum. */
  isNeeded(): boolean;
  /** Whether `apply` would continue without the witness's vote. */
  mayWaive(): boolean;
  /** Call this in a view, after the confirmation has been checked. Resolves when there is quorum, or after a timeout. */
  apply(peer: NodeId): Promise<void>;
}

export function createWaiver(deps: WaiverDeps): Waiver {
  const { config, membership, quorum, clock } = deps;

  /** A peer that does not allow for a waiver would rely on a timeout even after the witness has returned. */
  function mayWaive(): boolean {
    const waivable = isWaivable(membership().agreement.ledger);
    // A shared disk may have been added just before the peer failed.
    if (deps.disks.allowsWaiver() === false) return false;
    // A witness with a faulty disk still renews the vote of a running peer.
    const recently = clock.now() - config().heartbeat.deadtime;
    if (config().nodes.some(({ id }) => id !== deps.self && (quorum.lastGrantTo(id) ?? -Infinity) > recently))
      return false;
    return quorum.lacksWitness() && config().quorum.witness?.optional === true && waivable;
  }

  async function waive(unplugged: NodeId): Promise<void> {
    const { agreement } = membership();
    const view = agreement.activeView;
    const role: WitnessRole = {
      optional: true,
      agreed: true,
      waivable: true,
      unplugged,
      independent: [deps.boot],
    };
    if (view?.members.length !== 1 || !(await agreement.replicate(new Map([[WITNESS_ROLE_KEY, role]]))))
      return;
    const message =
      'this node continues without the witness, because an operator confirmed that its peer is off';
    deps.emit({ name: 'witness.suspended', message });
    if (agreement.activeView === view) agreement.abandonView();
  }

  return {
    isNeeded() {
      if (!isWitnessedPair(config()) || quorum.mayAct()) return false;
      if (membership().agreement.activeView !== undefined) return mayWaive();
      const { decision } = membership().waiting;
      if (decision.kind !== 'start-up' || decision.decision.kind !== 'wait-for-all') return false;
      return quorum.lacksWitness() ? mayWaive() : !quorum.mayFenceAtStartUp();
    },
    mayWaive,
    async apply(peer) {
      await deps.disks.readDefinitions();
      if (mayWaive()) await waive(peer);
      // A working witness reserves its vote for the peer for two deadtimes.
      const deadline = clock.now() + 3 * config().heartbeat.deadtime;
      while (!quorum.mayAct() && clock.now() < deadline) await deps.nextChange();
    },
  };
}
