/** The coordinator's record of node health, built from the ledger and from members' reports during its view. */
import { sameJson } from '#src/base/json.ts';
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import {
  type HealthFinding,
  type HealthRecord,
  type HealthState,
  healthFinding,
  healthKey,
  healthRecord,
  healthySince,
  type NetworkState,
  UNFENCE_CHECK,
} from '#src/cluster/ledger/health-records.ts';
import { networksOf } from '#src/cluster/ledger/network-records.ts';
import { storageFaultOf } from '#src/cluster/ledger/storage-records.ts';
import type { ClusterConfig, HealthCheck, ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { SPANNING_TREE_MS } from '#src/fencing/isolation.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export interface ClusterHealthDeps {
  readonly view: View;
  readonly ledger: Ledger;
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly config: () => Pick<ClusterConfig, 'nodes' | 'health' | 'services'>;
  readonly clock: Clock;
  /** Called when a node's health has changed, or a finding may now be acted on. */
  readonly changed: () => void;
}

export interface ClusterHealth {
  /** Handles a member's report about itself, in the format of watch.ts. */
  onReport(node: NodeId, record: HealthRecord): void;
  finding(node: NodeId, check: string): HealthFinding | undefined;
  since(node: NodeId, service: ServiceConfig): Millis;
  networks(node: NodeId, service: ServiceConfig): readonly NetworkState[];
  /** Why the node cannot read the service's disks. Undefined if no fault is known. */
  storageFault(node: NodeId, service: ServiceConfig): string | undefined;
  /** The reason why the node accepts no services, if it has not reported successful unfencing yet. */
  unfencing(node: NodeId): string | undefined;
  /** Whether the node is making its first unfence attempt, which is bounded by its devices' timeouts. */
  unfencesNow(node: NodeId): boolean;
  stop(): void;
}

/** Time for all nodes to check an address, measured from the first report of a failure. */
const ALL_CHECKED_MS: Millis = 5_000;
/**
 * The corresponding time for carrier checks. They are instant, but a failure is reported only after a second check one
 * second later.
 */
const ALL_CARRIERS_CHECKED_MS: Millis = 2_500;
const NOT_UNFENCED = 'its unfencing has not finished';

export function createClusterHealth(deps: ClusterHealthDeps): ClusterHealth {
  const { view, ledger, submit, changed, clock } = deps;
  const records = new Map<NodeId, HealthRecord>();
  /** When each check was first reported as failing, by check and node, monotonic ms. */
  const failingSince = new Map<string, Millis>();
  /** Until when a failing check may pass again without an operator, by check and node, monotonic ms. */
  const recoversBy = new Map<string, Millis>();
  /** The failures that have already been given extra time to recover. */
  const extended = new Set<string>();
  const timers = new Set<Cancel>();
  const recordOf = (node: NodeId): HealthRecord | undefined =>
    records.get(node) ?? healthRecord(ledger, node);
  const bootOf = (node: NodeId): string | undefined =>
    view.members.find(({ id }) => id === node)?.incarnation.boot;
  /**
   * Delays acting on a failed check until the other nodes have reported, because the cause may affect them all. Those
   * nodes repeat the check immediately (watch.ts).
   */
  function waitForOthers(node: NodeId, check: string): void {
    if (failingSince.has(`${check}@${node}`)) return;
    failingSince.set(`${check}@${node}`, clock.now());
    reevaluateAfter(settleTime(check));
  }

  function reevaluateAfter(ms: Millis): void {
    const timer = clock.after(ms + 1, () => {
      timers.delete(timer);
      changed();
    });
    timers.add(timer);
  }

  /** Gives the members on which the check fails time to recover, and then to run the check again. */
  function awaitRecovery({ name, interval }: HealthCheck, allowance: Millis): void {
    const failing = view.members.filter(({ id }) => healthFinding(recordOf(id), bootOf(id), name)?.known);
    const wait = allowance + interval + settleTime(name);
    for (const key of failing.map(({ id }) => `${name}@${id}`)) {
      // A check that flaps on another node must not postpone the move indefinitely.
      if (extended.has(key)) continue;
      if (allowance > 0) extended.add(key);
      recoversBy.set(key, clock.now() + wait);
    }
    if (failing.length > 0) reevaluateAfter(wait);
  }

  function settleTime(name: string): Millis {
    const check = deps.config().health.find((one) => one.name === name);
    if (check?.kind === 'carrier') return ALL_CARRIERS_CHECKED_MS;
    return check?.kind === 'script' ? ALL_CHECKED_MS + 2 * check.timeout : ALL_CHECKED_MS;
  }

  /** State of the node's `<unfence>`, if it has one. A node that has not reported yet is on its first attempt. */
  function unfenceState(node: NodeId): Pick<HealthState, 'ok' | 'why'> | undefined {
    const isWanted = deps.config().nodes.some(({ id, unfence }) => id === node && unfence !== undefined);
    if (!isWanted) return undefined;
    const record = recordOf(node);
    const reported = record?.boot === bootOf(node) ? record?.checks[UNFENCE_CHECK] : undefined;
    return reported ?? { ok: false, why: '' };
  }

  // The view may have formed because the network has returned, and the stored results predate that.
  for (const check of deps.config().health) awaitRecovery(check, 0);

  return {
    onReport(node, record) {
      if (sameJson(record, recordOf(node))) return;
      const failing = Object.keys(record.checks).filter((check) => record.checks[check]?.ok === false);
      for (const check of Object.keys(record.checks)) {
        if (failing.includes(check)) continue;
        failingSince.delete(`${check}@${node}`);
        recoversBy.delete(`${check}@${node}`);
        extended.delete(`${check}@${node}`);
      }
      for (const check of failing) waitForOthers(node, check);
      const recovered = deps
        .config()
        .health.filter(({ name }) => record.checks[name]?.ok && recordOf(node)?.checks[name]?.ok === false);
      records.set(node, record);
      // A cause that affected several nodes, such as a restart of their switch, ends at a different time on each.
      for (const check of recovered) awaitRecovery(check, SPANNING_TREE_MS);
      void submit(new Map([[healthKey(node), record]])).then((isCommitted) => {
        if (isCommitted) changed();
      });
    },
    finding(node, check) {
      const finding = healthFinding(recordOf(node), bootOf(node), check);
      const since = failingSince.get(`${check}@${node}`);
      const isFresh = since !== undefined && clock.now() - since < settleTime(check);
      const mayRecover = clock.now() < (recoversBy.get(`${check}@${node}`) ?? -Infinity);
      return finding && { ...finding, ...(isFresh && { known: false }), ...(mayRecover && { mayRecover }) };
    },
    since: (node, service) =>
      healthySince(recordOf(node), withInherited(deps.config().services, service).needs),
    networks: (node, { id }) => networksOf(recordOf(node), bootOf(node), id),
    storageFault: (node, { id }) => storageFaultOf(recordOf(node), bootOf(node), id)?.why,
    unfencing(node) {
      const state = unfenceState(node);
      if (state === undefined || state.ok) return undefined;
      return state.why === '' ? NOT_UNFENCED : `${NOT_UNFENCED}: ${state.why}`;
    },
    unfencesNow: (node) => unfenceState(node)?.why === '' && unfenceState(node)?.ok === false,
    stop() {
      for (const timer of timers) timer();
    },
  };
}
