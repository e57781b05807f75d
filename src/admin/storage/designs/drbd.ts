/** Disks that have their own DRBD resource, whether Picket or an operator created them. */
import { sameJson } from '#src/base/json.ts';
import { rebuildCommand } from '../absent-nodes.ts';
import { fail, type Node, namesOf } from '../node.ts';
import { onEach, type Step, settled } from '../plan.ts';
import { followResync } from '../resync.ts';
import { deviceSize, readGenerations } from '../tools/drbd.ts';
import { groupOn, removeVolume, requireNoSnapshots, tagVolume } from '../tools/lvm.ts';
import { type Disk, isIncomplete, OWNED, type Storage, type Survey } from './design.ts';
import { HEADER, resourceFile } from './drbd-file.ts';
import { planGrowth } from './drbd-grow.ts';
import { drbdPools } from './drbd-pool.ts';
import {
  backed,
  bringUp,
  type Copy,
  demote,
  isDrbdResource,
  minorsOf,
  type Resource,
  replicatedResources,
  replicationProblem,
  servicesOf,
} from './replicas.ts';
import { absentPeerOf, copyTagged, PENDING, recordOnlyCopy, SINGLE } from './single-copy.ts';

export async function drbdStorage(survey: Survey): Promise<Storage> {
  const defined = replicatedResources(survey.nodes);
  const backing = new Set(defined.flatMap(({ copies }) => backed(copies).map(({ volume }) => volume)));
  // The volumes are created before the definition, and removed after it.
  const orphans = survey.nodes.flatMap((node) =>
    node.volumes
      .filter(
        (volume) =>
          volume.tags.includes(OWNED) &&
          !backing.has(volume) &&
          groupOn(node, volume.group)?.isShared === false,
      )
      .map((volume) => ({
        ...node,
        volume,
        status: undefined,
        parts: [{ minor: -1, disk: `/dev/${volume.id}`, volume }],
      })),
  );
  const undefinedOnes = [...Map.groupBy(orphans, ({ volume }) => volume.name)].map(([name, copies]) => ({
    name,
    copies,
    expected: 0,
  }));
  return {
    pools: drbdPools(survey),
    disks: await Promise.all([...defined, ...undefinedOnes].map((one) => diskOf(survey, one))),
  };
}

async function diskOf(survey: Survey, resource: Resource): Promise<Disk> {
  const { name, copies, expected } = resource;
  const volumes = backed(copies);
  const partsOn = (node: Node): Copy['parts'] =>
    (copies.find(({ id }) => id === node.id) ?? copies[0])?.parts ?? [];
  const currentSize = (node: Node): Promise<number> => deviceSize(node, partsOn(node)[0]?.minor ?? -1);
  const size =
    Math.max(0, ...(await Promise.all(copies.map(currentSize)))) ||
    (volumes.length === 0 ? 0 : Math.min(...volumes.map(({ volume }) => volume.size)));
  const single = copyTagged(resource, SINGLE);
  // Next to a single copy, another node's volume belongs to another disk, and its tags must not get this one deleted.
  const tags = volumes.map(({ id, volume }) =>
    volume.name === name && (single?.id ?? id) === id ? volume.tags : [],
  );
  return {
    name,
    design: 'drbd',
    pool: volumes[0]?.volume.group ?? '',
    path: expected === 0 ? '' : `/dev/drbd${partsOn(survey.local)[0]?.minor}`,
    size,
    tags,
    service: { drbd: [name] },
    problem: expected === 0 ? 'not defined in DRBD' : problemOf(resource),
    openOn: copies.find(({ status, parts }) =>
      status === undefined ? parts.some(({ volume }) => volume?.isOpen) : status.role === 'Primary',
    )?.name,
    activation: activation(survey, resource),
    pathsOn: (node) =>
      partsOn(node).flatMap(({ minor, disk, volume }, index) => [
        `/dev/drbd${minor}`,
        `/dev/drbd/by-res/${name}`,
        `/dev/drbd/by-res/${name}/${index}`,
        `/dev/drbd/by-disk${disk.slice('/dev'.length)}`,
        ...(volume?.paths ?? []),
      ]),
    isUsedBy: isDrbdResource(name),
    currentSize,
    setTag: (tag, isSet) => settled(volumes.map((copy) => tagVolume(copy, copy.volume.id, tag, isSet))),
    async setWritable(isWritable, report) {
      if (isWritable) return survey.local.run(['drbdadm', 'primary', name]);
      await demote(survey, survey.local, name);
      const minors = partsOn(survey.local).map(({ minor }) => minor);
      if (report !== undefined)
        for (const copy of copies) await followResync(survey, copy, name, minors, report);
      return undefined;
    },
    growth: async (wanted) => (wanted <= size ? [] : planGrowth(survey, resource, wanted)),
    async removal() {
      const { absent = [] } = survey;
      if (single === undefined && copies.length < 2 && absent.length > 0)
        fail(
          `the incomplete disk ${name} cannot be replaced, because a part of it may be on ${namesOf(absent)}. Choose another name, or wait until all nodes are online`,
        );
      if (single === undefined && !isIncomplete({ tags })) await requireIdentical(resource);
      return removal(survey, resource);
    },
  };
}

function problemOf(resource: Resource): string | undefined {
  const problem = replicationProblem(resource.copies);
  const source = copyTagged(resource, PENDING);
  const target = resource.copies.find(({ id }) => id !== source?.id);
  if (problem === undefined || source === undefined || target === undefined) return problem;
  return `not replicated to ${target.name} yet (run: ${rebuildCommand(target.name)})`;
}

function activation(survey: Survey, resource: Resource): readonly Step[] {
  const { name, copies } = resource;
  // picketd decides when the resources in cluster.xml are up.
  if (servicesOf(survey, name).length > 0) return [];
  const up = bringUp(
    copies.filter(({ status }) => status === undefined),
    name,
  );
  const single = copyTagged(resource, SINGLE);
  const peer = absentPeerOf(survey, resource);
  // Any other resource may have newer data on the absent node (S6).
  if (peer !== undefined)
    return single === undefined ? [] : [...up, recordOnlyCopy(survey, single, name, peer)];
  if (up.length === 0 || copyTagged(resource, PENDING) !== undefined) return [];
  const run: Step['run'] = async (report) => {
    for (const copy of copies) await followResync(survey, copy, name, minorsOf(copy), report);
  };
  return [...up, { text: `Wait until DRBD ${name} is in sync`, run }];
}

/** An operator who has checked one copy must not unknowingly delete another one with different data. */
async function requireIdentical({ name, copies, expected }: Resource): Promise<void> {
  const isWhole =
    copies.length === expected &&
    copies.every(({ parts }) => parts.length === 1 && parts[0]?.volume !== undefined);
  if (isWhole && replicationProblem(copies) === undefined) return;
  if (isWhole && copies.some(({ status }) => status === undefined)) {
    const current = await settled(
      copies.map(async (copy) => (await readGenerations(copy, name)).map(([id]) => String(id))),
    );
    if (current.every((ids) => sameJson(ids, current[0]))) return;
  }
  fail(
    `the copies of ${name} are not in sync, so one node may have the only current data. Run drbdadm adjust ${name} on both nodes, and wait for the resync. If they do not connect, run: picket drbd resolve ${name}`,
  );
}

async function removal(survey: Survey, { name, copies, expected }: Resource): Promise<readonly Step[]> {
  const file = resourceFile(name);
  const volumes = backed(copies);
  const definers = survey.nodes.filter(
    ({ definitions }) => expected > 0 && definitions.some((one) => one.name === name),
  );
  for (const node of definers)
    if ((await node.text(file))?.startsWith(HEADER) !== true)
      fail(`Picket did not write the definition of DRBD ${name} on ${node.name}. Remove the disk manually`);
  for (const copy of volumes) requireNoSnapshots(copy, copy.volume);
  return [
    ...onEach(
      copies.filter(({ status }) => status?.role === 'Primary'),
      `Demote DRBD ${name}`,
      (copy) => demote(survey, copy, name),
    ),
    ...copies.flatMap((copy) =>
      onEach(copy.status === undefined ? [] : [copy], `Take down DRBD ${name}`, () =>
        copy.run(['drbdsetup', 'down', name]),
      ),
    ),
    ...onEach(definers, `Remove ${file}`, async (node) => {
      await node.run(['rm', '-f', file]);
      await node.run(['sync', '--data', file.slice(0, file.lastIndexOf('/'))]);
    }),
    ...onEach(volumes, `Delete the volume ${volumes[0]?.volume.id}`, (copy) =>
      removeVolume(copy, copy.volume.id),
    ),
  ];
}
