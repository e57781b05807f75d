/**
 * Checks S1, S2 and S7, the safety rules for services, against the real state of the simulated world: where each
 * service runs, and where it has not been proven stopped. The daemons' own state is ignored.
 * The other rules are checked in ../drbd.ts (S5, S6) and in this directory.
 */

import type { Millis } from '#src/base/ports.ts';
import type { Activity } from '#src/sim/activity.ts';

/** A violation of a safety or liveness rule. */
export class Violation extends Error {
  override readonly name = 'Violation';
  /** `S1` .. `S9`, `L1` .. `L4`. */
  readonly rule: string;
  /** Simulated time. */
  readonly at: Millis;
  /** Description of the violation in one line. */
  readonly detail: string;
  constructor(
    rule: string,
    at: Millis,
    description: string,
    message = `${rule} violated at ${Math.round(at)} ms: ${description}`,
  ) {
    super(message);
    this.rule = rule;
    this.at = at;
    this.detail = description;
  }
}

/** Reports a violation. The run ends after the current step. */
export type ReportViolation = (rule: string, description: string) => void;

export interface Invariants extends Activity {
  /** An agent has begun to start the service, which may now be running on the node until proven otherwise. */
  startBegan(service: string, node: number, resource?: string): void;
  /** A migration has begun, so the service may now also be running on the target. */
  comes(service: string, from: number, to: number, resource?: string): void;
  /** The service is proven stopped on the node by a successful stop or a probe. */
  proven(service: string, node: number, resource?: string): void;
  stopFailed(service: string, node: number): void;
  /** Pauses or resumes an active guest. Returns false if nothing has changed. */
  setPaused(service: string, node: number, is: boolean, resource?: string): boolean;
  /** The nodes whose fence device has reported a false result. */
  readonly excused: ReadonlySet<number>;
  readonly report: ReportViolation;
  /**
   * An operator started the resource without Picket, which is not a violation. While that copy is active, however, it
   * is a violation for Picket to start any resource of the service on that node.
   */
  startedManually(service: string, node: number, resource: string): void;
  /** The node is proven to run nothing: its power reads off, or an operator confirmed that. */
  nodeProven(node: number): void;
  /** Suspends S1 and S2 for the node, after an undetectable false "off", until it is really off or back in contact. */
  excuse(node: number): void;
  /** Ends the exemption. From now on, only a paused guest on the node may have a second copy. */
  endExcuse(node: number): void;
  /** The node is really off. */
  off(node: number): void;
  /** Throws Violation if a rule has been violated. */
  check(): void;
}

/** Resources by service, then node. */
type Table = Map<string, Map<number, Set<string>>>;

/** Violations of the `ignored` rules are not reported. */
export function createInvariants(now: () => Millis, ignored: readonly string[] = []): Invariants {
  const running: Table = new Map();
  const mayRun: Table = new Map();
  const manual: Table = new Map();
  const unstoppable = new Set<string>();
  const excused = new Set<number>();
  /** The nodes whose exemption has ended, until they are off. */
  const returned = new Set<number>();
  const paused = new Set<string>();
  const broken: Violation[] = [];

  const nodesOf = (table: Table, service: string): Map<number, Set<string>> =>
    table.getOrInsertComputed(service, () => new Map<number, Set<string>>());
  const add = (table: Table, service: string, node: number, resource: string): void => {
    const nodes = nodesOf(table, service);
    nodes.set(node, (nodes.get(node) ?? new Set()).add(resource));
  };
  const remove = (table: Table, service: string, node: number, resource: string): void => {
    const nodes = nodesOf(table, service);
    const resources = nodes.get(node);
    resources?.delete(resource);
    if (resources?.size === 0) nodes.delete(node);
  };
  const forget = (node: number): void => {
    for (const [service, nodes] of mayRun) {
      nodes.delete(node);
      unstoppable.delete(`${service}@${node}`);
    }
  };
  const report: ReportViolation = (rule, description) => {
    if (!ignored.includes(rule)) broken.push(new Violation(rule, now(), description));
  };
  const isAllPaused = (service: string, node: number): boolean => {
    const resources = [...(nodesOf(running, service).get(node) ?? [])];
    return resources.length > 0 && resources.every((one) => paused.has(`${service}@${node}/${one}`));
  };
  const isExempt = (service: string, node: number): boolean =>
    excused.has(node) || (returned.has(node) && isAllPaused(service, node));
  const checkOnce = (service: string): void => {
    const nodes = [...nodesOf(running, service).keys()].filter((one) => !isExempt(service, one));
    if (nodes.length > 1) report('S1', `${service} is active on nodes ${nodes.join(' and ')}`);
  };

  return {
    startedManually(service, node, resource) {
      add(running, service, node, resource);
      add(manual, service, node, resource);
    },
    startBegan(service, node, resource = '') {
      if (nodesOf(manual, service).has(node))
        report(
          'S6',
          `${service} is being started on node ${node}, where a copy that Picket did not start is active`,
        );
      for (const other of nodesOf(mayRun, service).keys()) {
        if (other === node || isExempt(service, other) || excused.has(node)) continue;
        const stuck = unstoppable.has(`${service}@${other}`);
        const why = stuck
          ? `its failed stop on node ${other} has not been cleared`
          : `nothing proves that node ${other} has stopped it`;
        report(stuck ? 'S7' : 'S2', `${service} is being started on node ${node}, and ${why}`);
      }
      add(mayRun, service, node, resource);
    },
    comes(service, from, to, resource = '') {
      for (const other of nodesOf(mayRun, service).keys()) {
        if (other === from || other === to || [other, from, to].some((one) => isExempt(service, one)))
          continue;
        report(
          'S2',
          `${service} migrates to node ${to}, and nothing proves that node ${other} has stopped it`,
        );
      }
      add(mayRun, service, to, resource);
    },
    active(service, node, is, resource = '') {
      if (is) add(running, service, node, resource);
      else remove(running, service, node, resource);
      if (is) return checkOnce(service);
      remove(manual, service, node, resource);
      // The false reading has become true for this guest.
      if (paused.delete(`${service}@${node}/${resource}`) && returned.has(node))
        remove(mayRun, service, node, resource);
    },
    proven(service, node, resource = '') {
      if (nodesOf(running, service).get(node)?.has(resource) === true)
        report('S7', `${service} is considered stopped on node ${node} but is running there`);
      remove(mayRun, service, node, resource);
      if (!nodesOf(mayRun, service).has(node)) unstoppable.delete(`${service}@${node}`);
    },
    stopFailed: (service, node) => void unstoppable.add(`${service}@${node}`),
    nodeProven: forget,
    excuse: (node) => void excused.add(node),
    endExcuse(node) {
      excused.delete(node);
      returned.add(node);
      for (const [service, nodes] of running)
        if (nodes.has(node) && nodesOf(manual, service).size === 0) checkOnce(service);
    },
    setPaused(service, node, is, resource = '') {
      const key = `${service}@${node}/${resource}`;
      if (!nodesOf(running, service).get(node)?.has(resource) || paused.has(key) === is) return false;
      if (is) paused.add(key);
      else paused.delete(key);
      if (!is) checkOnce(service);
      return true;
    },
    excused,
    off(node) {
      // The device's false reading has become true, so it is now valid proof.
      if (excused.delete(node)) forget(node);
      returned.delete(node);
    },
    where: (service) => [...nodesOf(running, service).keys()],
    isActive: (service, node, resource = '') => nodesOf(running, service).get(node)?.has(resource) === true,
    report,
    check() {
      const [first] = broken;
      if (first === undefined) return;
      throw new Violation(
        first.rule,
        first.at,
        first.detail,
        broken.map(({ message }) => message).join('\n'),
      );
    },
  };
}
