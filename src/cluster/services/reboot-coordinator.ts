/**
 * Carries out the directives `reboot:ID`, as coordinator: an empty node is told to go, in the directive itself, unless
 * the others would lose their quorum with it. Each wait has an end: then the reboot fails, and the directive says why.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { failing, isToReboot, type Reboot, rebootKey } from '#src/cluster/ledger/directive-records.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import { sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import { remains } from './directive-messages.ts';
import type { Drain, Left } from './drain.ts';

export interface RebootCoordinatorDeps extends Pick<NodeContext, 'clock' | 'config' | 'nodeName'> {
  readonly view: View;
  readonly quorum: () => QuorumVerdict;
  /** Whether the witness would give its vote to those who stay. */
  readonly witnessed: () => boolean;
  readonly directives: Pick<Directives, 'reboot' | 'update' | 'maintenance'>;
  readonly drain: Pick<Drain, 'left'>;
  /** Members that are leaving. */
  readonly leaving: () => ReadonlySet<NodeId>;
}

export interface RebootCoordinator {
  /** Tells the nodes to go that can go now; call it when anything changed. */
  check(): void;
  /** Why a reboot is refused; nodes that are to reboot count as gone. `stop`: what can't move may be stopped. */
  objection(node: NodeId, stop: boolean): string | undefined;
  /** Whether the node has been told to go: too late to call it off. */
  isGoing(node: NodeId): boolean;
  stop(): void;
}

/** How long a node may take to go once it is told: before that it only looks at what it has in memory. */
const GO_MS: Millis = 30_000;
const LOOK_AGAIN_MS: Millis = 1_000;

export function createRebootCoordinator(deps: RebootCoordinatorDeps): RebootCoordinator {
  const { view, directives, drain, nodeName, clock } = deps;
  /** End of each directive's wait, monotonic ms: counted again in each view, as the clocks of nodes differ. */
  const ends = new WeakMap<Reboot, Millis>();
  let timer: Cancel = () => {};
  let stopped = false;

  function find(node: NodeId): Reboot | undefined {
    const word = directives.reboot(node);
    return isToReboot(word) ? word.reboot : undefined;
  }

  function isGoing(node: NodeId): boolean {
    return (
      sameEpoch(find(node)?.told, view.epoch) || (deps.leaving().has(node) && find(node)?.told !== undefined)
    );
  }

  /** Why services would stop without that node and those that are `gone` by then. */
  function lapse(node: NodeId, stop: boolean, gone: (other: NodeId) => boolean): string | undefined {
    const others = view.members.map(({ id }) => id).filter((id) => id !== node);
    const going = others.filter((id) => deps.leaving().has(id) || gone(id));
    if (others.length === 0) return stop ? undefined : 'no other node is there to run services meanwhile';
    const staying = others.filter((id) => !going.includes(id));
    const { quorate, reason } = judgeQuorum(votesOf(deps.config()), staying, deps.witnessed());
    if (quorate) return undefined;
    const too = going.length === 0 ? '' : `, as ${going.map(nodeName).join(' and ')} will be away, too`;
    return `without ${nodeName(node)} there is no quorum (${reason})${too}, and everything would stop`;
  }

  function endOf(reboot: Reboot, patience: Millis): Millis {
    const end = ends.get(reboot) ?? clock.now() + patience;
    ends.set(reboot, end);
    return end;
  }

  function fail(node: NodeId, why: string): void {
    const word = directives.reboot(node);
    if (word !== undefined) directives.update(rebootKey(node), failing(word, why));
  }

  /** A reset waits as long as anything runs there that could go on. What has failed there is freed by the fence. */
  function waitsForReset({ moving, stays }: Left): boolean {
    const runs = moving.length > 0 || stays.some(({ isFailed }) => isFailed !== true);
    return runs || directives.maintenance() !== undefined;
  }

  /** Takes a node's reboot one step further. Returns when to look again at the latest; undefined if never. */
  function see(node: NodeId): Millis | undefined {
    const word = directives.reboot(node);
    if (!isToReboot(word)) return undefined;
    const { reboot } = word;
    const isTold = sameEpoch(reboot.told, view.epoch);
    // A leaving node is gone in a moment, or stays and says so.
    if (deps.leaving().has(node)) return isTold ? undefined : clock.now() + LOOK_AGAIN_MS;
    const end = endOf(reboot, isTold ? GO_MS : reboot.patience);
    const isLate = clock.now() >= end;
    if (isTold) {
      if (isLate) fail(node, 'it was told to go, and did not');
      return isLate ? undefined : end;
    }
    const left = drain.left(node);
    if (reboot.reset !== undefined && waitsForReset(left)) return undefined;
    // A service that stays prevents the reboot: nothing more has to move for it.
    if (left.moving.length > 0 && left.stays.length === 0 && !isLate) return end;
    const isEmpty = reboot.reset !== undefined || left.moving.length + left.stays.length === 0;
    const moving = left.stays.length === 0 ? left.moving : [];
    const why = isEmpty ? lapse(node, word.stop === true, isGoing) : remains({ ...left, moving });
    if (why !== undefined) fail(node, why);
    else directives.update(rebootKey(node), { ...word, reboot: { ...reboot, told: view.epoch } });
    return why === undefined ? see(node) : undefined;
  }

  function check(): void {
    if (stopped || !deps.quorum().quorate) return;
    const due = view.members.flatMap(({ id, incarnation }) =>
      sameIncarnation(find(id)?.target, incarnation) ? (see(id) ?? []) : [],
    );
    timer();
    if (due.length > 0) timer = clock.after(Math.max(1, Math.min(...due) - clock.now()), check);
  }

  return {
    check,
    objection(node, stop) {
      const { quorate, reason } = deps.quorum();
      if (!quorate) return `there is no quorum (${reason}), so nothing can move away`;
      return lapse(node, stop, (other) => find(other) !== undefined);
    },
    isGoing,
    stop() {
      stopped = true;
      timer();
    },
  };
}
