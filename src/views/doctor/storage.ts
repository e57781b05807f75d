/** Lists the problems and the resyncs of each node's DRBD resources. */

import type { DoctorNode, MemberLook } from '#src/api/types/doctor.ts';
import type { DrbdResource } from '#src/base/ports.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { isWaiting } from '#src/drbd/condition.ts';
import { WAITING } from '#src/drbd/wording.ts';
import { drbdProblems, isInSync } from '#src/preflight/storage-problems.ts';
import { asStep, type HealthyArea } from './finding.ts';

export function drbdFindings(
  node: string,
  drbd: MemberLook['drbd'] = [],
  spare?: readonly string[],
): readonly Finding[] {
  const resyncs = 'problem' in drbd ? [] : drbd.flatMap((resource) => resyncFindings(node, resource));
  // Doctor's code for suspended I/O is also the code of a wait.
  const problems = drbdProblems(node, drbd, spare).map((one) =>
    hasCode(one, 'drbd.io-suspended') ? { ...one, code: 'drbd.suspended' } : one,
  );
  return [...problems, ...resyncs];
}

function resyncFindings(node: string, resource: DrbdResource): readonly Finding[] {
  const { name, connections } = resource;
  const resyncs = connections.flatMap(({ resyncs: all = [] }) => all);
  if (resyncs.length === 0) return [];
  const done = resyncs.flatMap((one) => one.done ?? []);
  const progress = done.length === 0 ? '' : `, ${Math.floor(Math.min(...done))} % done`;
  const text = `DRBD ${name}: ${isWaiting(resource) ? WAITING : 'resync in progress'}${progress}`;
  return [finding('drbd.resyncing', node, text, [asStep(`drbdadm status ${name}`, node)])];
}

/** `all`: the resources of all nodes. */
export function healthyDrbd(all: readonly DrbdResource[]): readonly HealthyArea[] {
  const names = new Set(all.map(({ name }) => name));
  if (names.size === 0 || !all.every(isInSync) || drbdFindings('', all).length > 0) return [];
  const what = names.size === 1 ? 'one DRBD resource is' : `${names.size} DRBD resources are`;
  return [{ area: 'storage', text: `${what} connected and up to date` }];
}

/** Reports the comparisons that are impossible because this member sent no report. */
export function uncomparedFindings(
  { node, absence }: DoctorNode,
  all: readonly DoctorNode[],
): readonly Finding[] {
  const subjects = [
    ...(all.some(({ look }) => look?.host.volumes) ? ['the sizes of the shared volumes'] : []),
    ...(all.some(({ look }) => look?.host.backingDisks) ? ["DRBD's sector sizes"] : []),
  ];
  if (absence !== 'no-response' || subjects.length === 0) return [];
  const text = `cannot check ${subjects.join(' or ')}: ${node} did not respond`;
  return [
    finding('check.unavailable', node, text, [asStep('picket doctor')], {
      area: 'storage',
      severity: 'warning',
    }),
  ];
}
