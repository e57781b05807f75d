/** Checks DRBD, using each node's report of its own disks and connections. */

import type { MemberLook } from '#src/api/types/doctor.ts';
import { whenRepaired } from '#src/conditions/step.ts';
import type { DrbdResource } from '#src/host/ports.ts';
import { asStep, type Finding, type Well } from './finding.ts';

export function drbdFindings(node: string, drbd: MemberLook['drbd']): readonly Finding[] {
  if (drbd === undefined) return [];
  if ('problem' in drbd) {
    // A host that has the tools but no loaded module does not use DRBD.
    if (drbd.silent !== true) return [];
    return [finding(node, 'error', `DRBD: ${drbd.problem}`, 'journalctl -k -p warning -n 20')];
  }
  return drbd.flatMap((resource) => findingsFor(node, resource));
}

function findingsFor(
  node: string,
  { name, suspended, disks, connections }: DrbdResource,
): readonly Finding[] {
  const found: Finding[] = [];
  const add = (severity: Finding['severity'], text: string, command: string, precondition?: string): void => {
    found.push(finding(node, severity, `DRBD ${name}: ${text}`, command, precondition));
  };
  if (suspended.length > 0) add('error', `I/O is suspended (${suspended.join(', ')})`, 'picket status');
  const resyncs = connections.flatMap(({ resyncs: all = [] }) => all);
  for (const { name: peer, state, resyncs: all = [] } of connections) {
    if (state === 'Connected' || all.length > 0) continue;
    const what = peer === 'peer' ? 'its peer' : peer;
    if (state === 'StandAlone')
      add('error', `disconnected from ${what} and not retrying (StandAlone)`, `drbdadm connect ${name}`);
    else
      add(
        'error',
        `not connected to ${what} (${state}), so writes are not replicated`,
        `drbdadm status ${name}`,
      );
  }
  if (resyncs.length > 0) {
    const done = resyncs.flatMap((one) => one.done ?? []);
    const progress = done.length === 0 ? '' : `, ${Math.floor(Math.min(...done))} % done`;
    add('warning', `resync in progress${progress}`, `drbdadm status ${name}`);
  }
  const bad = disks.find((state) => state !== 'UpToDate');
  if (bad === 'Diskless' || bad === 'Failed')
    add('error', `the disk state is ${bad}`, `drbdadm attach ${name}`, 'the backing device is repaired');
  else if (bad !== undefined && resyncs.length === 0)
    add('error', `the disk state is ${bad}`, `drbdadm status ${name}`);
  return found;
}

/** `precondition` must hold before the command can help. */
function finding(
  node: string,
  severity: Finding['severity'],
  text: string,
  command: string,
  precondition?: string,
): Finding {
  const step = asStep(command, node);
  const steps = [precondition === undefined ? step : whenRepaired(precondition, step)];
  return { area: 'storage', severity, nodes: [node], text, steps };
}

/** `all`: the resources of all nodes. */
export function healthyDrbd(all: readonly DrbdResource[]): readonly Well[] {
  const names = new Set(all.map(({ name }) => name));
  if (names.size === 0 || all.some((resource) => findingsFor('', resource).length > 0)) return [];
  const what = names.size === 1 ? 'one DRBD resource is' : `${names.size} DRBD resources are`;
  return [{ area: 'storage', text: `${what} connected and up to date` }];
}
