/**
 * Gives the remaining nodes quorum on an operator's confirmation that all others are off. Unless the witness's vote is
 * enough, they become independent. ledger/witness-role.ts explains what a returning node may then assume.
 */
import type { NodeContext } from '#src/cluster/base/context.ts';
import { signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import { nodesToUpgrade } from '#src/cluster/ledger/upgrade.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import {
  isWaivable,
  isWitnessedPair,
  WITNESS_ROLE_KEY,
  type WitnessRole,
  witnessRole,
} from '#src/cluster/ledger/witness-role.ts';
import { condition } from '#src/conditions/catalog.ts';
import { listed } from '#src/conditions/format.ts';
import type { Condition } from '#src/conditions/types.ts';
import { upgradeRefusal } from '#src/conditions/upgrade.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import type { WitnessClient } from '#src/membership/witness-client.ts';

export interface WaiverDeps extends NodeContext {
  /** See DiskManager. */
  readonly disks: { allowsWaiver(): boolean | undefined; readDefinitions(): Promise<void> };
  /** See QuorumController. */
  readonly quorum: Pick<WitnessClient, 'lastGrantTo'> & {
    mayAct(): boolean;
    mayGetVote(members: readonly NodeId[]): boolean;
    mayFenceAtStartUp(): boolean;
  };
}

export interface Waiver {
  /** The nodes that are not in the active view, or are not about to form the first one. */
  missing(): readonly NodeConfig[];
  hasQuorum(): boolean;
  /** Whether the remaining nodes have no quorum, and only a confirmation can give them quorum. */
  isNeeded(): boolean;
  /** Whether `apply` would continue without the missing votes. */
  mayWaive(): boolean;
  /** Names the nodes to upgrade, if their release prevents a waiver. */
  refusal(): string | undefined;
  /** Whether a waiver is needed and possible once the missing nodes are off. The witness may still be hearing them. */
  isNeededOnceOff(): boolean;
  /** What the operator confirms. S1, S2 and S6 rely on it. */
  premise(): string;
  /** What the operator must do after the waiver. Call this before `apply`. */
  duty(): string;
  /** Call this on the coordinator, once all missing nodes are confirmed. Resolves when there is quorum, or after a timeout. */
  apply(): Promise<void>;
  waits(): readonly Condition[];
}

export function createWaiver(deps: WaiverDeps): Waiver {
  const { config, membership, quorum, clock } = deps;
  const startedAt = clock.wall();

  /** The nodes that an operator has not confirmed yet, once the wait at startup no longer ends automatically. */
  function awaited(): readonly NodeId[] | undefined {
    const { decision } = membership().waiting;
    const isStuck = decision.kind === 'start-up' && decision.decision.kind === 'wait-for-all';
    return isStuck ? decision.decision.missing : undefined;
  }

  function remaining(): readonly NodeId[] {
    const view = membership().agreement.activeView;
    if (view !== undefined) return view.members.map(({ id }) => id);
    const joining = membership()
      .peers()
      .filter(({ id, state }) => isHeard(state) && awaited()?.includes(id) === false);
    return [deps.self, ...joining.map(({ id }) => id)];
  }

  const missing = (): readonly NodeConfig[] => config().nodes.filter(({ id }) => !remaining().includes(id));
  const missingNames = (): readonly string[] => missing().map(({ name }) => name);
  const survivors = (): string => listed(remaining().map(deps.nodeName));

  function refusal(): string | undefined {
    // A member with the previous release would not count the waiver.
    if (remaining().length === 1 || quorum.mayGetVote(remaining())) return undefined;
    const facts = { self: deps.self, config: config(), ledger: deps.ledger(), peers: membership().peers() };
    return upgradeRefusal('Continuing without a majority', nodesToUpgrade(facts));
  }

  const mayWaiveOnceOff = (): boolean => !quorum.mayGetVote(remaining()) && refusal() === undefined;

  function mayWaive(): boolean {
    // A witness with a faulty disk still renews the vote of a running node.
    const recently = clock.now() - config().heartbeat.deadtime;
    return (
      mayWaiveOnceOff() && missing().every(({ id }) => (quorum.lastGrantTo(id) ?? -Infinity) <= recently)
    );
  }

  /** Whether the only peer allows for a waiver, so that it may boot in isolation once the witness has voted. */
  function isAnticipated(): boolean {
    const { nodes, quorum: settings } = config();
    if (!isWitnessedPair(config()) || nodes.length > 2 || settings.witness?.optional !== true) return false;
    // A shared disk may have been added just before the peer failed.
    return deps.disks.allowsWaiver() !== false && isWaivable(membership().agreement.ledger);
  }

  function until(): string {
    if (isAnticipated()) return `until ${survivors()} has the witness's vote`;
    return `until ${missing().length === 1 ? 'it' : 'they'} can rejoin ${survivors()}`;
  }

  function premise(): string {
    const [is, stays] = missing().length === 1 ? ['is', 'stays'] : ['are', 'stay'];
    return `${listed(missingNames())} ${is} disconnected from power, and ${stays} so ${until()}`;
  }

  function waived({ members }: View): WitnessRole {
    const independent = members.map(({ incarnation }) => incarnation.boot);
    const [peer] = missing();
    if (isAnticipated() && peer !== undefined)
      return { optional: true, agreed: true, waivable: true, unplugged: peer.id, independent };
    const { agreed, waivable } = witnessRole(membership().agreement.ledger);
    const kept = { ...(agreed && { agreed }), ...(waivable && { waivable }) };
    // A voter must not lose its quorum with a node that has no vote.
    const voters = remaining().filter((one) =>
      config().nodes.some(({ id, votes }) => id === one && votes > 0),
    );
    return { optional: true, ...kept, survivors: voters.length > 0 ? voters : remaining(), independent };
  }

  async function waive(): Promise<void> {
    const { agreement } = membership();
    const view = agreement.activeView;
    if (view === undefined || !agreement.isCoordinator || quorum.mayAct()) return;
    const role = waived(view);
    const message = `the missing votes are waived, because an operator confirmed that ${premise()}`;
    if (!(await agreement.replicate(new Map([[WITNESS_ROLE_KEY, role]])))) return;
    deps.emit({ name: role.survivors === undefined ? 'witness.suspended' : 'quorum.regained', message });
    if (agreement.activeView === view) agreement.abandonView();
  }

  function isNeeded(isPossible = mayWaive): boolean {
    if (quorum.mayAct() || missing().length === 0) return false;
    if (judgeQuorum(votesOf(config()), remaining()).quorate) return false;
    if (membership().agreement.activeView !== undefined) return isPossible();
    if (awaited() === undefined) return false;
    return quorum.mayGetVote(remaining()) ? !quorum.mayFenceAtStartUp() : isPossible();
  }

  return {
    missing,
    hasQuorum: quorum.mayAct,
    isNeeded,
    mayWaive,
    refusal,
    isNeededOnceOff: () => isNeeded(mayWaiveOnceOff) && mayWaiveOnceOff(),
    premise,
    duty: () =>
      `${isAnticipated() ? 'Now repair the witness, and keep' : 'Keep'} ${listed(missingNames())} disconnected from power ${isAnticipated() ? `until ${survivors()} has its vote` : until()}`,
    async apply() {
      const view = membership().agreement.activeView;
      await deps.disks.readDefinitions();
      // Another view may lack a node that the operator has not confirmed.
      if (mayWaive() && membership().agreement.activeView === view) await waive();
      // A working witness reserves its vote for the missing nodes for two deadtimes.
      const deadline = clock.now() + 3 * config().heartbeat.deadtime;
      while (!quorum.mayAct() && clock.now() < deadline) await deps.nextChange();
    },
    waits() {
      if (!isNeeded() || !mayWaive()) return [];
      const { activeView: view } = membership().agreement;
      const observed = { self: deps.self, config: config(), peers: membership().peers(), view };
      if (missing().some(({ id }) => signOfLife(id, observed) !== undefined)) return [];
      const silentFor = missing().map(({ id }) => membership().peer(id)?.silentFor ?? Infinity);
      const since = Math.round(Math.max(startedAt, clock.wall() - Math.min(...silentFor)));
      return [condition('quorum.waivable', { nodes: missingNames(), premise: premise(), since })];
    },
  };
}
