/** Checks DRBD and shared volumes, using each node's report of its own disks and connections. */

import type { DoctorNode, MemberLook } from '#src/api/types/doctor.ts';
import { whenRepaired } from '#src/conditions/step.ts';
import type { DrbdResource } from '#src/host/ports.ts';
import { asStep, bytes, type Finding, type HealthyArea, NOT_REPLICATED } from './finding.ts';

export function drbdFindings(node: string, drbd: MemberLook['drbd']): readonly Finding[] {
  if (drbd === undefined) return [];
  if ('problem' in drbd) {
    // A host that has the tools but no loaded module does not use DRBD.
    if (drbd.silent !== true) return [];
    const steps = [asStep('journalctl -k -p warning -n 20', node)];
    return [{ ...errorOn(node), code: 'check.unavailable', text: `DRBD: ${drbd.problem}`, steps }];
  }
  return drbd.flatMap((resource) => findingsFor(node, resource));
}

function findingsFor(
  node: string,
  { name, suspended, disks, connections, isClient }: DrbdResource,
): readonly Finding[] {
  const found: Finding[] = [];
  const add = (code: Finding['code'], text: string, more: Partial<Finding> = {}): void => {
    const steps = [asStep(`drbdadm status ${name}`, node)];
    found.push({ ...errorOn(node), code, text: `DRBD ${name}: ${text}`, steps, ...more });
  };
  const run = (command: string): Partial<Finding> => ({ steps: [asStep(command, node)] });
  if (suspended.length > 0)
    add('drbd.suspended', `I/O is suspended (${suspended.join(', ')})`, run('picket status'));
  const resyncs = connections.flatMap(({ resyncs: all = [] }) => all);
  for (const { name: peer, state, resyncs: all = [], isClient: isPeerClient } of connections) {
    if (state === 'Connected' || all.length > 0) continue;
    const what = peer === 'peer' ? 'its peer' : peer;
    const text = `not connected to ${isPeerClient ? 'the diskless node ' : ''}${what} (${state})`;
    if (state === 'StandAlone')
      add(
        'drbd.disconnected',
        `disconnected from ${what} and not retrying (StandAlone)`,
        run(`drbdadm connect ${name}`),
      );
    else if (isClient === true || isPeerClient === true)
      add('drbd.disconnected', text, { severity: 'warning' });
    else add('drbd.disconnected', `${text}, so writes are not replicated`, { symptom: NOT_REPLICATED });
  }
  if (resyncs.length > 0) {
    const done = resyncs.flatMap((one) => one.done ?? []);
    const progress = done.length === 0 ? '' : `, ${Math.floor(Math.min(...done))} % done`;
    add('drbd.resyncing', `resync in progress${progress}`, { severity: 'warning' });
  }
  const bad = isClient === true ? undefined : disks.find((state) => state !== 'UpToDate');
  const attach = whenRepaired('the backing device is repaired', asStep(`drbdadm attach ${name}`, node));
  const symptom = bad === 'Outdated' || bad === 'Consistent' ? { symptom: NOT_REPLICATED } : {};
  if (bad === 'Diskless' || bad === 'Failed')
    add('drbd.disk-unusable', `the disk state is ${bad}`, { steps: [attach] });
  else if (bad !== undefined && resyncs.length === 0)
    add('drbd.disk-unusable', `the disk state is ${bad}`, symptom);
  return found;
}

function errorOn(node: string): Pick<Finding, 'area' | 'severity' | 'nodes'> {
  return { area: 'storage', severity: 'error', nodes: [node] };
}

/** `all`: the resources of all nodes. */
export function healthyDrbd(all: readonly DrbdResource[]): readonly HealthyArea[] {
  const names = new Set(all.map(({ name }) => name));
  if (names.size === 0 || all.some((resource) => findingsFor('', resource).length > 0)) return [];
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
    {
      ...errorOn(node),
      severity: 'warning',
      code: 'check.unavailable',
      text,
      steps: [asStep('picket doctor')],
    },
  ];
}

/** Reports the DRBD backing disks of this node that would reject a peer's smallest write. */
export function sectorFindings({ node, look }: DoctorNode, all: readonly DoctorNode[]): readonly Finding[] {
  const everywhere = all.flatMap((peer) =>
    (peer.look?.host.backingDisks ?? []).map((disk) => ({ ...disk, peer: peer.node })),
  );
  return (look?.host.backingDisks ?? []).flatMap(({ resource, index, path, sectorSize }) => {
    const smaller = everywhere.find(
      (other) => other.resource === resource && other.index === index && other.sectorSize < sectorSize,
    );
    if (smaller === undefined) return [];
    const text = `DRBD ${resource}: the logical sector size is ${sectorSize} bytes on ${node} but ${smaller.sectorSize} on ${smaller.peer}, so a small write stops the replication. Replace one disk; see "Sector sizes" in the manual`;
    const steps = [asStep(['lsblk', '--inverse', '-o', 'NAME,LOG-SEC,MODEL,SERIAL', path], node)];
    return { ...errorOn(node), code: 'drbd.sector-size', text, steps };
  });
}

/** Reports the shared volumes that are smaller on this node than on another, because it has missed their growth. */
export function sizeFindings({ node, look }: DoctorNode, all: readonly DoctorNode[]): readonly Finding[] {
  const everywhere = all.flatMap((peer) =>
    (peer.look?.host.volumes ?? []).map((volume) => ({ ...volume, peer: peer.node })),
  );
  return (look?.host.volumes ?? []).flatMap(({ kind, name, size, refresh }): readonly Finding[] => {
    const [largest] = everywhere
      .filter((other) => other.kind === kind && other.name === name && other.size > size)
      .toSorted((a, b) => b.size - a.size);
    if (largest === undefined) return [];
    const what = kind === 'gfs2' ? `the device of GFS2 ${name}` : name;
    const text = `${what} is ${bytes(largest.size - size)} smaller on ${node} than on ${largest.peer}, so I/O to the added space fails on ${node}`;
    const steps = refresh.map((command) => asStep(command, node));
    return [{ ...errorOn(node), code: 'volume.size-differs', text, steps }];
  });
}
