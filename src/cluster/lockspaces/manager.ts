/** Connects the lockspaces of this node's kernel with the coordinator, which may be this node itself. */
import { type Millis, pause } from '#src/base/ports.ts';
import type { LockspaceAnswer, LockspaceBoots, LockspaceOrder } from '#src/cluster/base/call-schemas.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { resetAdvice } from '#src/cluster/ledger/reset-advice.ts';
import { createLockspaceKeeper, type LockspaceKeeper } from '#src/cluster/lockspaces/keeper.ts';
import { createLockspaceRounds, type LockspaceRounds } from '#src/cluster/lockspaces/rounds.ts';
import { createShare, type Share } from '#src/cluster/lockspaces/share.ts';
import {
  isBlocked,
  NOTHING_SHOWN,
  readShown,
  type ShownLockspaces,
  showLockspaces,
} from '#src/cluster/lockspaces/shown.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { committedLedger, nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Epoch, Member, NodeId, View } from '#src/membership/types.ts';

export interface LockspaceManagerDeps extends Pick<NodeContext, 'config' | 'membership' | 'nodeName'> {
  readonly node: Pick<NodeDeps, 'self' | 'incarnation' | 'agents' | 'ports' | 'runDirectory' | 'log'>;
  readonly rpc: () => Pick<ClusterRpc, 'ask' | 'sendReport'>;
  readonly changed: () => void;
  /** Called after each lockspace check, because a leaving node may have unmounted its last file system. */
  readonly recordLeavers: () => void;
}

export interface LockspaceManager {
  /** Must be called when the configuration, the ledger or the view has changed. */
  follow(): void;
  answer(order: LockspaceOrder): Promise<LockspaceAnswer>;
  /** Coordinates the lockspaces until the view ends. */
  lead(coordinator: { readonly view: View; decisionsBlocked(): string | undefined }): void;
  viewEnded(): void;
  /**
   * As coordinator, resolves when a service with dependencies may be started. While its storage is being recovered, a
   * start would only block and take CPU time from the recovery. Returns undefined if there is no need to wait.
   */
  beforeStart(service: string): Promise<void> | undefined;
  /** Called when a member reports that a lockspace is being joined or left there. */
  onReport(): void;
  /** The lockspaces in this node's kernel. The node must not keep using them without the other nodes. */
  here: LockspaceKeeper['names'];
  mayHaveAny: LockspaceKeeper['mayHaveAny'];
  /** As coordinator: whether a lockspace is blocked by a node outside the view. */
  awaitsFence(): boolean;
  /** As coordinator: whether a member has lockspaces. */
  has: LockspaceRounds['has'];
  /** The lockspace state seen by the coordinator of the active view, for the status on any member. */
  shown(): ShownLockspaces;
  warnings: LockspaceKeeper['warnings'];
  stop(): void;
}

/** The key of the report that announces a pending join or leave on a member. */
export const LOCKSPACES_KEY = 'lockspaces';
/** How long a lockspace change may delay a service start. It is short because the service may not need that storage. */
const START_WAITS_MS: Millis = 3_000;
const RETRY_MS: Millis = 1_000;

export function createLockspaceManager(parts: LockspaceManagerDeps): LockspaceManager {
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
      runDirectory: node.runDirectory,
      log: node.log,
      isNeeded,
      epoch: () => agreement().activeView?.epoch,
      confirmed,
      changed: () => void notifyCoordinator(),
    });
  /** Caches whether a configuration uses lockspaces, because this is checked at every ledger change. */
  const needs = new WeakMap<readonly ServiceConfig[], boolean>();
  let rounds: LockspaceRounds | undefined;
  let share: Share | undefined;
  /** The state last published by the coordinator of that view. */
  let shown: ShownLockspaces & { readonly epoch?: Epoch } = NOTHING_SHOWN;
  /** The nodes that were absent or confirmed off at the last lockspace check. */
  let lastChecked = '';
  let isNotifying = false;
  let isOver = false;

  function confirmed(): Promise<void> | undefined {
    return parts.membership().stallCheck.confirmed();
  }

  function isNeeded(): boolean {
    const { services } = config();
    return needs.getOrInsertComputed(services, () =>
      services.some((service) => startOrder(service).some(hasLockspace)),
    );
  }

  function hasLockspace({ type, attributes }: ResourceConfig): boolean {
    return node.agents.find(type)?.hasLockspace?.(attributes) === true;
  }

  async function notifyCoordinator(): Promise<void> {
    const epoch = agreement().activeView?.epoch;
    if (rounds !== undefined) return rounds.recheck();
    if (epoch === undefined || isNotifying || isOver) return;
    isNotifying = true;
    const report = { type: 'report', epoch, service: LOCKSPACES_KEY, resource: '', reason: '' } as const;
    const isDelivered = await parts.rpc().sendReport(report);
    isNotifying = false;
    if (!isDelivered && keeper?.isAwaited() === true) clock.after(RETRY_MS, () => void notifyCoordinator());
  }

  function standing(...wanted: readonly string[]): readonly NodeId[] {
    const ledger = committedLedger(agreement());
    return config()
      .nodes.map(({ id }) => id)
      .filter((id) => wanted.includes(nodeRecord(ledger, id).standing));
  }

  function boots(nodes: readonly NodeId[]): LockspaceBoots {
    const ledger = committedLedger(agreement());
    return nodes.flatMap((id) => {
      const boot = nodeRecord(ledger, id).incarnation?.boot;
      return boot === undefined ? [] : [[id, boot] as const];
    });
  }

  function restarting(): ReadonlySet<NodeId> {
    const held = config().nodes.flatMap(({ id }) => (parts.membership().held(id) === undefined ? [] : [id]));
    return new Set([...standing('held'), ...held]);
  }

  /** The absent nodes whose kernels still take part in the lockspaces, which use the first link. */
  function withoutDaemon(): ReadonlySet<NodeId> {
    const { lacksDaemon, silentLinks } = parts.membership();
    const reachable = boots(standing('lost')).flatMap(([id, boot]) =>
      lacksDaemon(id, boot) && !silentLinks(id).includes(0) ? id : [],
    );
    return new Set([...restarting(), ...reachable]);
  }

  function absent(): ReadonlySet<NodeId> {
    return new Set([...standing('lost'), ...restarting()]);
  }

  async function order(member: Member, what: LockspaceOrder): Promise<LockspaceAnswer> {
    await confirmed();
    if (member.id === node.self.id) return keeper?.answer(what) ?? { lockspaces: [] };
    const reply = await parts.rpc().ask(member, 'lockspaces', what);
    return reply instanceof Error ? { problem: reply.message } : reply;
  }

  async function answer(what: LockspaceOrder): Promise<LockspaceAnswer> {
    if (what.step !== 'show') return keeper?.answer(what) ?? { lockspaces: [] };
    if (!sameEpoch(agreement().activeView?.epoch, what.epoch)) return { problem: 'that view is not active' };
    shown = { ...readShown(what.shown), epoch: what.epoch };
    return { lockspaces: [] };
  }

  function show({ epoch, members }: View, undecided: string | undefined): void {
    const plans = rounds?.known() ?? [];
    const before = shown.lockspaces;
    const seen = { plans, withoutDaemon: withoutDaemon(), undecided, nodeName, now: clock.wall(), before };
    const present = members.map(({ id }) => id);
    const next = showLockspaces({
      ...seen,
      reset: (id) => resetAdvice(parts.config(), id, present, '--reboot'),
    });
    shown = { ...next, epoch };
    share?.show(next);
  }

  function follow(): void {
    void keeper?.follow();
    if (rounds === undefined || (!isNeeded() && rounds.known().length === 0)) return;
    const now = JSON.stringify([[...absent()], standing('fenced')]);
    if (now === lastChecked) return;
    lastChecked = now;
    rounds.recheck();
  }

  return {
    follow,
    answer,
    lead({ view, decisionsBlocked }) {
      rounds?.stop();
      share?.stop();
      lastChecked = '';
      const { epoch } = view;
      share = createShare({
        members: view.members.filter(({ id }) => id !== node.self.id),
        sendReport: async (member, next) =>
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
    onReport: () => rounds?.recheck(),
    here: () => keeper?.names() ?? [],
    mayHaveAny: () => keeper?.mayHaveAny() === true,
    awaitsFence: () => rounds?.known().some((plan) => isBlocked(plan, withoutDaemon())) === true,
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
