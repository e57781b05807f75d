/**
 * Derives the states from the other fields of a status document. The daemon publishes them in `conditions`. The views
 * derive them again, because some texts contain the local time.
 */
import { type State, state } from '#src/api/state-condition.ts';
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { picket, startDaemon } from '#src/conditions/picket.ts';
import { STATES } from '#src/conditions/states.ts';
import { run } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { readinessStates } from './readiness.ts';
import { offlineReason, redundancy } from './redundancy.ts';
import { serviceStates } from './services.ts';

const CODES = Object.keys(STATES);

/** The states in the order of their catalog, followed by those that only a newer daemon defines. */
export function statesOf(status: StatusDocument): readonly State[] {
  const { nodes, services, conditions = [] } = status;
  const derived = [
    ...quorumStates(status),
    ...nodes.flatMap((node) => [...membershipStates(node, status), ...fencingStates(node, status)]),
    ...services.flatMap((service) => serviceStates(service, status)),
    ...[redundancy(status) ?? []].flat(),
    ...readinessStates(status),
  ];
  return [
    ...derived.toSorted((a, b) => CODES.indexOf(a.code) - CODES.indexOf(b.code)),
    ...conditions.filter(({ kind, code }) => kind === 'state' && !CODES.includes(code)),
  ];
}

/** A released `picket doctor` derives these problems itself. It skips them here only because `reportedBy` is set. */
export function publishedStates(status: StatusDocument): readonly Condition[] {
  return statesOf(status).map(({ causes: _, fix: __, ...one }) => ({ ...one, reportedBy: status.node }));
}

/** Whether the wait describes a critical state in more detail. The views then show the wait as critical instead. */
export function explains(wait: Condition, one: State): boolean {
  const isAboutAll = hasCode(wait, 'service.undecided', 'shutdown.running', 'shutdown.blocked');
  if (hasCode(one, 'service.down')) return isAboutAll || wait.service === one.service;
  if (wait.severity === 'warning') return false;
  if (hasCode(one, 'node.lost')) return wait.severity === 'error' && wait.node === one.node;
  return hasCode(one, 'view.missing') || (hasCode(one, 'quorum.missing') && wait.severity === 'error');
}

function quorumStates({ view, waits, node, nodes, state: phase }: StatusDocument): readonly State[] {
  if (view?.quorate === true) return [];
  const offline = nodes.find(({ name }) => name !== node && view?.members.includes(name) !== true);
  const steps = [offline === undefined ? run(node, 'picket', 'status') : startDaemon(offline.name)];
  const [code, summary, cause] =
    view === null
      ? (['view.missing', `${node} has no view of the cluster`, waits[0]?.what ?? phase] as const)
      : (['quorum.missing', 'no quorum, so no services are started', view.reason] as const);
  return [state(code, `${summary}: ${cause}`, { summary, cause, since: offline?.since }, steps)];
}

function membershipStates(node: NodeStatus, status: StatusDocument): readonly State[] {
  const { view, services } = status;
  const { name, local, standing, peer, since, reboot } = node;
  if (view === null || standing === 'held') return [];
  if (standing === 'lost') {
    const waiting = services.filter(({ owner }) => owner === name).length;
    const text = `${name} is lost and not fenced yet (${waiting} ${waiting === 1 ? 'service' : 'services'} waiting)`;
    return [state('node.lost', text, { node: name, since })];
  }
  if (local || view.members.includes(name)) return [];
  const facts = { node: name, since };
  if (peer === 'up' || peer === 'late')
    return [
      state('node.offline', `${name} is up but has not joined yet`, facts, [run(name, 'picket', 'status')]),
    ];
  const cause = offlineReason(node);
  const text = `${name} is offline${cause === '' ? '' : ` (${cause})`}, so services cannot fail over to it`;
  // The summary does not show whether the node must stay off.
  if (missingDetails(status)) return [state('node.offline', text, facts)];
  // The node may still be booting or powered off.
  const condition = { kind: 'repaired', what: `${name} has booted but does not join automatically` } as const;
  const isBooting = standing === 'fenced' || reboot?.failed === null;
  return [state('node.offline', text, facts, [{ ...startDaemon(name), ...(isBooting && { condition }) }])];
}

export function fencingStates({ name, fencing }: NodeStatus, { nodes }: StatusDocument): readonly State[] {
  // If the node is alone, the problem is the missing peer and not a fence device.
  if (fencing === undefined || nodes.length < 2 || fencing.alone) return [];
  const { armed, why: cause } = fencing;
  if (armed !== 'no' && armed !== 'partly') return [];
  const code = armed === 'no' ? 'fence.unarmed' : 'fence.partly-armed';
  const what = armed === 'no' ? `${name} cannot be fenced` : `not every node can fence ${name}`;
  return [state(code, `${what}: ${cause}`, { node: name, cause }, [picket('fence', name, '--test')])];
}
