/** Judges DRBD as a node sees it: each node tells of its own disks and connections. Pure. */

import type { MemberLook } from '#src/api/types/doctor.ts';
import { whenRepaired } from '#src/conditions/step.ts';
import type { DrbdResource } from '#src/host/ports.ts';
import { asStep, type Finding, type Well } from './finding.ts';

export function drbdFindings(node: string, drbd: MemberLook['drbd']): readonly Finding[] {
  if (drbd === undefined) return [];
  if ('problem' in drbd) {
    // Whoever has the tools only, and no module loaded, uses no DRBD.
    if (drbd.silent !== true) return [];
    return [finding(node, 'error', `DRBD: ${drbd.problem}`, 'journalctl -k -p warning -n 20')];
  }
  return drbd.flatMap((resource) => judge(node, resource));
}

function judge(node: string, { name, suspended, disks, connections }: DrbdResource): readonly Finding[] {
  const found: Finding[] = [];
  const add = (severity: Finding['severity'], text: string, command: string, first?: string): void => {
    found.push(finding(node, severity, `DRBD ${name}: ${text}`, command, first));
  };
  if (suspended.length > 0) add('error', `its I/O is frozen (${suspended.join(', ')})`, 'picket status');
  const resyncs = connections.flatMap(({ resyncs: all = [] }) => all);
  for (const { name: peer, state, resyncs: all = [] } of connections) {
    if (state === 'Connected' || all.length > 0) continue;
    const what = peer === 'peer' ? 'its peer' : peer;
    if (state === 'StandAlone')
      add('error', `it has given up ${what} (StandAlone)`, `drbdadm connect ${name}`);
    else
      add(
        'error',
        `it is not connected to ${what} (${state}): writes stay on one node`,
        `drbdadm status ${name}`,
      );
  }
  if (resyncs.length > 0) {
    const done = resyncs.flatMap((one) => one.done ?? []);
    const far = done.length === 0 ? '' : `, ${Math.floor(Math.min(...done))} % are done`;
    add('warning', `it is being brought in step${far}`, `drbdadm status ${name}`);
  }
  const bad = disks.find((state) => state !== 'UpToDate');
  if (bad === 'Diskless' || bad === 'Failed')
    add('error', `its disk is ${bad}`, `drbdadm attach ${name}`, 'the disk beneath it is mended');
  else if (bad !== undefined && resyncs.length === 0)
    add('error', `its disk is ${bad}`, `drbdadm status ${name}`);
  return found;
}

/** `first`: what has to be so before the command can help. */
function finding(
  node: string,
  severity: Finding['severity'],
  text: string,
  command: string,
  first?: string,
): Finding {
  const step = asStep(command, node);
  const steps = [first === undefined ? step : whenRepaired(first, step)];
  return { area: 'storage', severity, nodes: [node], text, steps };
}

/** `all`: the resources of all nodes. */
export function drbdWell(all: readonly DrbdResource[]): readonly Well[] {
  const names = new Set(all.map(({ name }) => name));
  if (names.size === 0 || all.some((resource) => judge('', resource).length > 0)) return [];
  const what = names.size === 1 ? 'one DRBD resource is' : `${names.size} DRBD resources are`;
  return [{ area: 'storage', text: `${what} connected and up to date` }];
}
