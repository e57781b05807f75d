/** Derives the problems of a host's DRBD resources and shared volumes. See host-problems.ts. */
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { DrbdProblem, DrbdResource } from '#src/base/ports.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { bytes } from '#src/conditions/format.ts';
import type { HostFaultCode } from '#src/conditions/host-faults.ts';
import { run, type Step, whenRepaired } from '#src/conditions/step.ts';
import { listFaults, obstacleOf } from '#src/drbd/condition.ts';

/** The resources in `spare` are not in use, so their problems are only warnings. */
export function drbdProblems(
  node: string,
  drbd: readonly DrbdResource[] | DrbdProblem,
  spare: readonly string[] = [],
): readonly Finding[] {
  if (!('problem' in drbd))
    return drbd.flatMap((one) => resourceProblems(node, one, spare.includes(one.name)));
  if (drbd.silent !== true) return [];
  const steps = [run(node, 'journalctl', '-k', '-p', 'warning', '-n', '20')];
  return [finding('check.unavailable', node, `DRBD: ${drbd.problem}`, steps, { area: 'storage' })];
}

/** Whether a service could move to and from this copy. A diskless node has no copy. */
export function isInSync(resource: DrbdResource): boolean {
  return resource.isClient === true || obstacleOf(resource) === undefined;
}

function resourceProblems(node: string, resource: DrbdResource, isSpare: boolean): readonly Finding[] {
  const { name, suspended, isClient } = resource;
  const found: Finding[] = [];
  const drbdadm = (verb: string): Step => run(node, 'drbdadm', verb, name);
  function add(code: HostFaultCode, text: string, step: Step, details?: Partial<Finding>): void {
    const severity = isSpare ? 'warning' : 'error';
    found.push(
      finding(code, node, `DRBD ${name}: ${text}`, [step], { resource: name, severity, ...details }),
    );
  }
  if (suspended.length > 0)
    add('drbd.io-suspended', `I/O is suspended (${suspended.join(', ')})`, run(node, 'picket', 'status'));
  for (const { kind, state, peer } of listFaults(resource)) {
    const who = peer?.name === 'peer' ? 'its peer' : peer?.name;
    const away = `not connected to ${peer?.isClient ? 'the diskless node ' : ''}${who} (${state})`;
    const disk = `the disk state${who ? ` of ${who}` : ''} is ${state}`;
    if (kind === 'stand-alone')
      add('drbd.disconnected', `disconnected from ${who} and not retrying (StandAlone)`, drbdadm('connect'));
    else if (kind === 'no-disk' && peer === undefined)
      add('drbd.disk-unusable', disk, whenRepaired('the backing device is repaired', drbdadm('attach')));
    else if (kind !== 'away')
      add('drbd.disk-unusable', disk, drbdadm('status'), {
        isUnreplicated: peer !== undefined || state === 'Outdated' || state === 'Consistent',
      });
    // A resync that is listed before the handshake has ended is no lasting fault.
    else if (peer?.resyncs?.length) continue;
    else if (isClient === true || peer?.isClient === true)
      add('drbd.disconnected', away, drbdadm('status'), { severity: 'warning' });
    else
      add('drbd.disconnected', `${away}, so writes are not replicated`, drbdadm('status'), {
        isUnreplicated: true,
      });
  }
  return found;
}

interface HostDisks extends Pick<HostFacts, 'volumes' | 'backingDisks'> {
  readonly node: string;
}

type OnPeers<List extends 'volumes' | 'backingDisks'> = readonly (NonNullable<HostDisks[List]>[number] & {
  readonly peer: string;
})[];

/** Compares the disks of a host with those of its peers. */
export function diskDifferences(own: HostDisks, peers: readonly HostDisks[]): readonly Finding[] {
  const onPeers = <Disk>(disksOf: (host: HostDisks) => readonly Disk[] | undefined) =>
    peers.flatMap((host) => disksOf(host)?.map((disk) => ({ ...disk, peer: host.node })) ?? []);
  const backingDisks = onPeers((host) => host.backingDisks);
  const volumes = onPeers((host) => host.volumes);
  return [...largerSectors(own, backingDisks), ...smallerVolumes(own, volumes)];
}

/** Reports the DRBD backing disks of this node that would reject a peer's smallest write. */
function largerSectors(
  { node, backingDisks = [] }: HostDisks,
  everywhere: OnPeers<'backingDisks'>,
): readonly Finding[] {
  return backingDisks.flatMap(({ resource, index, path, sectorSize }) => {
    const smaller = everywhere.find(
      (other) => other.resource === resource && other.index === index && other.sectorSize < sectorSize,
    );
    if (smaller === undefined) return [];
    const text = `DRBD ${resource}: the logical sector size is ${sectorSize} bytes on ${node} but ${smaller.sectorSize} on ${smaller.peer}, so a small write stops the replication. Replace one disk; see "Sector sizes" in docs/disks.md`;
    const steps = [run(node, 'lsblk', '--inverse', '-o', 'NAME,LOG-SEC,MODEL,SERIAL', path)];
    return finding('drbd.sector-size', node, text, steps, { resource });
  });
}

/** Reports the shared volumes that are smaller on this node than on another, because it has missed their growth. */
function smallerVolumes(
  { node, volumes = [] }: HostDisks,
  everywhere: OnPeers<'volumes'>,
): readonly Finding[] {
  return volumes.flatMap(({ kind, name, size, refresh }) => {
    const [largest] = everywhere
      .filter((other) => other.kind === kind && other.name === name && other.size > size)
      .toSorted((a, b) => b.size - a.size);
    if (largest === undefined) return [];
    const what = kind === 'gfs2' ? `the device of GFS2 ${name}` : name;
    const text = `${what} is ${bytes(largest.size - size)} smaller on ${node} than on ${largest.peer}, so I/O to the added space fails on ${node}`;
    const steps = refresh.map((command) => run(node, ...command));
    return finding('volume.size-differs', node, text, steps, { resource: name });
  });
}
