/** Disks that have their own DRBD resource, whether Picket or an operator created them. */
import { sameJson } from '#src/host/json.ts';
import { fail, type Node } from '../node.ts';
import { onEach, type Step, settled } from '../plan.ts';
import { waitUntilInSync } from '../resync.ts';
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
  // picketd decides when the resources in cluster.xml are up.
  const isManaged = servicesOf(survey, name).length > 0;
  const up = bringUp(
    copies.filter(({ status }) => status === undefined && !isManaged),
    name,
  );
  const tags = volumes.map(({ volume }) => (volume.name === name ? volume.tags : []));
  return {
    name,
    design: 'drbd',
    pool: volumes[0]?.volume.group ?? '',
    path: expected === 0 ? '' : `/dev/drbd${partsOn(survey.local)[0]?.minor}`,
    size,
    tags,
    service: { drbd: [name] },
    problem: expected === 0 ? 'not defined in DRBD' : replicationProblem(copies),
    openOn: copies.find(({ status, parts }) =>
      status === undefined ? parts.some(({ volume }) => volume?.isOpen) : status.role === 'Primary',
    )?.name,
    activation:
      up.length === 0
        ? []
        : [
            ...up,
            {
              text: `Wait until DRBD ${name} is in sync`,
              async run(report) {
                for (const copy of copies)
                  await waitUntilInSync(survey, [copy], name, minorsOf(copy), report);
              },
            },
          ],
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
    growth: async (wanted) => (wanted <= size ? [] : planGrowth(survey, resource, wanted)),
    async removal() {
      if (!isIncomplete({ tags })) await requireIdentical(resource);
      return removal(survey, resource);
    },
  };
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
      await node.run(['sync', file.slice(0, file.lastIndexOf('/'))]);
    }),
    ...onEach(volumes, `Delete the volume ${volumes[0]?.volume.id}`, (copy) =>
      removeVolume(copy, copy.volume.id),
    ),
  ];
}
