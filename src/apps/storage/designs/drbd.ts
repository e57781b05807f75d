/** Disks that have their own DRBD resource, whether Picket or an operator created them. */
import { sameJson } from '#src/host/json.ts';
import { hasCopy } from '#src/preflight/drbd/definitions.ts';
import { fail, type Node } from '../node.ts';
import { onEach, type Step, settled, waitFor } from '../plan.ts';
import { deviceSize, readGenerations, withMetadata } from '../tools/drbd.ts';
import { groupOn, requireNoSnapshots, requireSpace, tagVolume, type Volume } from '../tools/lvm.ts';
import { type Disk, hasTag, INCOMPLETE, OWNED, type Storage, type Survey, servicesWith } from './design.ts';
import { HEADER, resourceFile } from './drbd-file.ts';
import { drbdPools } from './drbd-pool.ts';
import {
  bringUp,
  CONNECT_MS,
  type Copy,
  demote,
  isDrbdResource,
  minorsOf,
  replicatedResources,
  replicationProblem,
  waitUntilInSync,
} from './replicas.ts';

interface Resource {
  readonly name: string;
  readonly copies: readonly Copy[];
  /** The number of copies in the definition, or 0 if there is no definition. */
  readonly expected: number;
}

export async function drbdStorage(survey: Survey): Promise<Storage> {
  const defined = replicatedResources(survey.nodes).map((one) => ({
    ...one,
    expected: one.definition.hosts.filter(hasCopy).length,
  }));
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

/** One entry for each node and logical volume. */
function backed(copies: readonly Copy[]): readonly (Copy & { readonly volume: Volume })[] {
  return copies.flatMap((copy) =>
    copy.parts.flatMap(({ volume }) => (volume === undefined ? [] : [{ ...copy, volume }])),
  );
}

async function diskOf(survey: Survey, resource: Resource): Promise<Disk> {
  const { name, copies, expected } = resource;
  const volumes = backed(copies);
  const partsOn = (node: Node): Copy['parts'] =>
    (copies.find(({ id }) => id === node.id) ?? copies[0])?.parts ?? [];
  const currentSize = (node: Node): Promise<number> => deviceSize(node, partsOn(node)[0]?.minor ?? -1);
  const size = Math.max(0, ...(await Promise.all(copies.map(currentSize)))) || (volumes[0]?.volume.size ?? 0);
  // picketd decides when the resources in cluster.xml are up.
  const isManaged = servicesWith(survey.config, isDrbdResource(name)).length > 0;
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
            { text: `Wait until DRBD ${name} is in sync`, run: () => waitUntilInSync(survey, copies, name) },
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
    growth: (wanted) =>
      wanted <= size && up.length === 0 ? [] : growth(survey, resource, wanted, up.length > 0),
    async removal() {
      if (!hasTag({ tags }, INCOMPLETE)) await requireIdentical(resource);
      return removal(survey, resource);
    },
  };
}

function growth(
  { clock }: Survey,
  { name, copies, expected }: Resource,
  size: number,
  isActivated: boolean,
): readonly Step[] {
  const problem = replicationProblem(copies);
  if (problem !== undefined && !isActivated)
    fail(`DRBD ${name} is ${problem}. It can grow only while its copies are in sync; see picket status`);
  const volumes = backed(copies);
  if (
    volumes.length !== expected ||
    copies.some(({ parts }) => parts.length !== 1 || parts[0]?.hasExternalMetadata)
  )
    fail(
      `DRBD ${name} does not consist of one logical volume with internal metadata on each node. Grow it manually with drbdadm resize`,
    );
  const needed = withMetadata(size, expected - 1);
  const small = volumes.filter(({ volume }) => volume.size < needed);
  for (const copy of small) {
    requireNoSnapshots(copy, copy.volume);
    requireSpace(copy, groupOn(copy, copy.volume.group), needed - copy.volume.size);
  }
  const source = copies.find(({ status }) => status?.role === 'Primary') ?? copies[0];
  return [
    ...onEach(small, `Extend the volume of ${name}`, async (copy) => {
      // The metadata is at the end of the volume. DRBD needs the recorded position if the host crashes before the resize.
      await copy.run(['drbdadm', 'check-resize', name]);
      await copy.run(['sync', '--file-system', '/var/lib/drbd']);
      await copy.run(['lvm', 'lvextend', '--size', `${needed}b`, copy.volume.id]);
    }),
    {
      text: `Resize DRBD ${name}, which cannot migrate or fail over until the added space is resynced`,
      async run() {
        await source?.run(['drbdadm', 'resize', name]);
        for (const copy of copies)
          await waitFor(clock, CONNECT_MS, async () =>
            (await deviceSize(copy, minorsOf(copy)[0] ?? -1)) >= size
              ? undefined
              : `DRBD ${name} has not grown on ${copy.name}; see journalctl -k there`,
          );
      },
    },
  ];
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
    `the copies of ${name} are not in sync, so one node may have the only current data. Restore the replication first, with drbdadm adjust ${name} on both nodes, picket node rebuild or picket drbd resolve`,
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
      copy.run(['lvm', 'lvremove', '--yes', copy.volume.id]),
    ),
  ];
}
