/** Connects the lockspaces of this node's kernel with the coordinator, which may be this node itself. */
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { LOCKSPACES_QUESTION } from '#src/cluster/base/member-questions.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { createLockspaceKeeper, type LockspaceKeeper } from '#src/cluster/lockspaces/keeper.ts';
import {
  LOCKSPACES_KEY,
  type LockspaceAnswer,
  type LockspaceBoots,
  type LockspaceOrder,
  readAnswer,
} from '#src/cluster/lockspaces/orders.ts';
import { createLockspaceRounds, type LockspaceRounds } from '#src/cluster/lockspaces/rounds.ts';
import { createShare, type Share } from '#src/cluster/lockspaces/share.ts';
import {
  NOTHING_SHOWN,
  readShown,
  type ShownLockspaces,
  showLockspaces,
} from '#src/cluster/lockspaces/shown.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { ledgerInForce, nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Epoch, Member, NodeId, View } from '#src/membership/types.ts';

export interface NodeLockspacesParts extends Pick<NodeContext, 'config' | 'membership' | 'nodeName'> {
  readonly node: Pick<NodeDeps, 'self' | 'incarnation' | 'agents' | 'ports' | 'runFolder' | 'log'>;
  readonly rpc: () => Pick<ClusterRpc, 'ask' | 'tell'>;
  readonly changed: () => void;
  /** A node that is leaving may have unmounted its last file system. */
  readonly recordLeavers: () => void;
}

export interface NodeLockspaces {
  /** Call it when the configuration, the ledger or the view has changed. */
  follow(): void;
  answer(order: LockspaceOrder): Promise<LockspaceAnswer>;
  /** Leads them with the coordinator of a view, until that is over. */
  lead(coordinator: Pick<Coordinator, 'view' | 'decisionsBlocked'>): void;
  viewEnded(): void;
  /**
   * As coordinator: resolves when a service that depends on others may be told to start. While its storage is being
   * recovered a start would only hang in it, and take processor time from the recovery. Undefined when it need not wait.
   */
  beforeStart(service: string): Promise<void> | undefined;
  /** A member says that somebody there joins or leaves. */
  told(): void;
  /** Lockspaces that this node's kernel has: without the others it may not go on with them. */
  here: LockspaceKeeper['names'];
  mayHaveAny: LockspaceKeeper['mayHaveAny'];
  /** As coordinator: whether a member has lockspaces. */
  has: LockspaceRounds['has'];
  /** For status: what the coordinator of the active view has seen, also on the other members. */
  shown(): ShownLockspaces;
  warnings: LockspaceKeeper['warnings'];
  stop(): void;
}

/** A stop waits until the kernel has ended what it recovers. */
const ORDER_MS: Millis = 30_000;
/** Longest time for which a round holds up a start: the service may need nothing of that storage. */
const START_WAITS_MS: Millis = 3_000;
const TELL_AGAIN_MS: Millis = 1_000;

export function createNodeLockspaces(parts: NodeLockspacesParts): NodeLockspaces {
  const { node, config, nodeName } = parts;
  const { lockManager, files, clock } = node.ports;
  const agreement = (): Membership['agreement'] => parts.membership().agreement;
  const keeper =
    lockManager &&
    createLockspaceKeeper({
      self: node.self.id,
      boot: node.incarnation.boot,
      config,
      lockManager,
      files,
      clock,
      runFolder: node.runFolder,
      log: node.log,
      isNeeded,
      epoch: () => agreement().activeView?.epoch,
      confirmed,
      changed: () => void tell(),
    });
  /** Whether anything in a configuration has a lockspace: it is asked with every change of the ledger. */
  const needs = new WeakMap<readonly ServiceConfig[], boolean>();
  let rounds: LockspaceRounds | undefined;
  let share: Share | undefined;
  /** What was shown last, by the coordinator of that view. */
  let shown: ShownLockspaces & { readonly epoch?: Epoch } = NOTHING_SHOWN;
  /** Who was proven off, and who was not, when the lockspaces were last looked at. */
  let looked = '';
  let isTelling = false;
  let isOver = false;

  function confirmed(): Promise<void> | undefined {
    return parts.membership().stallCheck.confirmed();
  }

  function isNeeded(): boolean {
    const { services } = config();
    const is = needs.get(services) ?? services.some((service) => startOrder(service).some(hasLockspace));
    needs.set(services, is);
    return is;
  }

  function hasLockspace({ type, attributes }: ResourceConfig): boolean {
    return node.agents.find(type)?.hasLockspace?.(attributes) === true;
  }

  async function tell(): Promise<void> {
    const epoch = agreement().activeView?.epoch;
    if (rounds !== undefined) return rounds.look();
    if (epoch === undefined || isTelling || isOver) return;
    isTelling = true;
    const report = { type: 'report', epoch, service: LOCKSPACES_KEY, resource: '', reason: '' } as const;
    const isTold = await parts.rpc().tell(report);
    isTelling = false;
    if (!isTold && keeper?.isAwaited() === true) clock.after(TELL_AGAIN_MS, () => void tell());
  }

  function standing(...wanted: readonly string[]): readonly NodeId[] {
    const ledger = ledgerInForce(agreement());
    return config()
      .nodes.map(({ id }) => id)
      .filter((id) => wanted.includes(nodeRecord(ledger, id).standing));
  }

  function boots(nodes: readonly NodeId[]): LockspaceBoots {
    const ledger = ledgerInForce(agreement());
    return nodes.flatMap((id) => {
      const boot = nodeRecord(ledger, id).incarnation?.boot;
      return boot === undefined ? [] : [[id, boot] as const];
    });
  }

  function restarting(): ReadonlySet<NodeId> {
    const held = config().nodes.flatMap(({ id }) => (parts.membership().held(id) === undefined ? [] : [id]));
    return new Set([...standing('held'), ...held]);
  }

  function absent(): ReadonlySet<NodeId> {
    return new Set([...standing('lost'), ...restarting()]);
  }

  async function order(member: Member, what: LockspaceOrder): Promise<LockspaceAnswer> {
    await confirmed();
    if (member.id === node.self.id) return keeper?.answer(what) ?? { lockspaces: [] };
    return readAnswer(await parts.rpc().ask(member, LOCKSPACES_QUESTION, what, ORDER_MS));
  }

  async function answer(what: LockspaceOrder): Promise<LockspaceAnswer> {
    if (what.step !== 'show') return keeper?.answer(what) ?? { lockspaces: [] };
    if (!sameEpoch(agreement().activeView?.epoch, what.epoch)) return { problem: 'that view is not active' };
    shown = { ...readShown(what.shown), epoch: what.epoch };
    return { lockspaces: [] };
  }

  function show({ epoch }: View, undecided: string | undefined): void {
    const plans = rounds?.known() ?? [];
    const before = shown.lockspaces;
    const seen = { plans, restarting: restarting(), undecided, nodeName, now: clock.wall(), before };
    const next = showLockspaces(seen);
    shown = { ...next, epoch };
    share?.show(next);
  }

  function follow(): void {
    void keeper?.follow();
    if (rounds === undefined || (!isNeeded() && rounds.known().length === 0)) return;
    const now = JSON.stringify([[...absent()], standing('fenced')]);
    if (now === looked) return;
    looked = now;
    rounds.look();
  }

  return {
    follow,
    answer,
    lead({ view, decisionsBlocked }) {
      rounds?.stop();
      share?.stop();
      looked = '';
      const { epoch } = view;
      share = createShare({
        members: view.members.filter(({ id }) => id !== node.self.id),
        tell: async (member, next) =>
          !('problem' in (await order(member, { epoch, step: 'show', shown: next }))),
        clock,
      });
      rounds = createLockspaceRounds({
        view,
        order,
        absent,
        clock,
        mayDecide: () => decisionsBlocked() === undefined,
        off: () => standing('fenced'),
        left: () => boots(standing('left')),
        changed() {
          show(view, decisionsBlocked());
          parts.recordLeavers();
          parts.changed();
        },
      });
      follow();
    },
    viewEnded() {
      rounds?.stop();
      share?.stop();
      rounds = undefined;
    },
    beforeStart(service) {
      if (!isNeeded() || config().services.find(({ id }) => id === service)?.depend.length === 0)
        return undefined;
      follow();
      const round = rounds?.underWay();
      if (round === undefined) return undefined;
      const over = new AbortController();
      void round.finally(() => over.abort());
      return pause(clock, START_WAITS_MS, over.signal);
    },
    told: () => rounds?.look(),
    here: () => keeper?.names() ?? [],
    mayHaveAny: () => keeper?.mayHaveAny() === true,
    has: (member) => isNeeded() && rounds?.has(member) === true,
    shown: () => (sameEpoch(agreement().activeView?.epoch, shown.epoch) ? shown : NOTHING_SHOWN),
    warnings: () => keeper?.warnings() ?? [],
    stop() {
      isOver = true;
      rounds?.stop();
      share?.stop();
      keeper?.stop();
    },
  };
}
