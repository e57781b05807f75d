/** The coordinator's knowledge of the nodes' health, from the ledger and from members' reports during its view. */

import {
  type HealthFinding,
  type HealthRecord,
  type HealthState,
  healthFinding,
  healthKey,
  healthRecord,
  healthySince,
  readHealth,
  UNFENCE_CHECK,
} from '#src/cluster/ledger/health-records.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { sameJson } from '#src/host/json.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export interface ClusterHealthDeps {
  readonly view: View;
  readonly ledger: Ledger;
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly config: () => Pick<ClusterConfig, 'health' | 'nodes'>;
  readonly clock: Clock;
  /** Called when a node's health has changed, or what is known of it may be acted upon now. */
  readonly changed: () => void;
}

export interface ClusterHealth {
  /** Takes a member's report on itself; `text` as watch.ts writes it. Anything else is ignored. */
  told(node: NodeId, text: string): void;
  word(node: NodeId, check: string): HealthFinding | undefined;
  since(node: NodeId, service: ServiceConfig): Millis;
  /** Why the node takes no service: it has not reported yet that it has what its fence took. */
  unfencing(node: NodeId): string | undefined;
  /** Whether the node is at its first try to get that back, which is bounded by its devices' deadlines. */
  unfencesNow(node: NodeId): boolean;
  stop(): void;
}

/** How long looks at an address take on all nodes, from the first that finds it failing. */
const ALL_LOOKED_MS: Millis = 5_000;
/** The same for cables: a look takes no time, but there is a second one a second later, and the way here. */
const ALL_CABLES_LOOKED_MS: Millis = 2_500;
const NOT_UNFENCED = 'its unfencing has not finished';

export function createClusterHealth(deps: ClusterHealthDeps): ClusterHealth {
  const { view, ledger, submit, changed, clock } = deps;
  const records = new Map<NodeId, HealthRecord>();
  /** When each check was first reported as failing, by check and node, monotonic ms. */
  const heard = new Map<string, Millis>();
  const timers = new Set<Cancel>();
  const recordOf = (node: NodeId): HealthRecord | undefined =>
    records.get(node) ?? healthRecord(ledger, node);
  const bootOf = (node: NodeId): string | undefined =>
    view.members.find(({ id }) => id === node)?.incarnation.boot;
  /** Waits for the other nodes' looks, as the cause may be one for all: there watch.ts looks at once. */
  function waitForOthers(node: NodeId, check: string): void {
    if (heard.has(`${check}@${node}`)) return;
    heard.set(`${check}@${node}`, clock.now());
    const timer = clock.after(patience(check) + 1, () => {
      timers.delete(timer);
      changed();
    });
    timers.add(timer);
  }

  function patience(name: string): Millis {
    const check = deps.config().health.find((one) => one.name === name);
    if (check?.kind === 'carrier') return ALL_CABLES_LOOKED_MS;
    return check?.kind === 'script' ? ALL_LOOKED_MS + 2 * check.timeout : ALL_LOOKED_MS;
  }

  /** State of the node's `<unfence>`; undefined without. A node that has reported none is at its first try. */
  function unfenceState(node: NodeId): Pick<HealthState, 'ok' | 'why'> | undefined {
    const isWanted = deps.config().nodes.some(({ id, unfence }) => id === node && unfence !== undefined);
    if (!isWanted) return undefined;
    const record = recordOf(node);
    const said = record?.boot === bootOf(node) ? record?.checks[UNFENCE_CHECK] : undefined;
    return said ?? { ok: false, why: '' };
  }

  return {
    told(node, text) {
      const record = readHealth(text);
      if (record === undefined || sameJson(record, recordOf(node))) return;
      const failing = Object.keys(record.checks).filter((check) => record.checks[check]?.ok === false);
      for (const check of Object.keys(record.checks)) {
        if (!failing.includes(check)) heard.delete(`${check}@${node}`);
      }
      for (const check of failing) waitForOthers(node, check);
      records.set(node, record);
      void submit(new Map([[healthKey(node), record]])).then((inForce) => {
        if (inForce) changed();
      });
    },
    word(node, check) {
      const word = healthFinding(recordOf(node), bootOf(node), check);
      const since = heard.get(`${check}@${node}`);
      const isFresh = since !== undefined && clock.now() - since < patience(check);
      return word === undefined || !isFresh ? word : { ...word, known: false };
    },
    since: (node, service) => healthySince(recordOf(node), service),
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
