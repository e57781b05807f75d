/** Disks that are logical volumes in a shared volume group. */
import type { ResourceConfig } from '#src/config/model.ts';
import type { Node } from '../node.ts';
import { nodesWhere, onEach, type Step } from '../plan.ts';
import {
  createVolume,
  type Group,
  groupOn,
  readVolumes,
  removeVolume,
  requireNoSnapshots,
  requireSpace,
  tagVolume,
  type Volume,
  volumeSize,
} from '../tools/lvm.ts';
import { sizeText } from '../values.ts';
import { planExtension, temporaryName } from '../zeroed-extents.ts';
import { zeroVolume } from '../zeroing.ts';
import {
  type Disk,
  type DiskHandle,
  type Pool,
  type Storage,
  type Survey,
  sharedResources,
} from './design.ts';

interface SharedGroup extends Group {
  /** The service that starts the group on all nodes. */
  readonly depend: string;
}

const groupOf = ({ name, attributes }: ResourceConfig): string => attributes['vg_name'] ?? name;

export function clvmStorage(survey: Survey): Storage {
  const resources = sharedResources(survey).filter(({ type }) => type === 'clvm');
  const groups = [...Map.groupBy(resources, groupOf)].flatMap(([name, uses]) => {
    const group = groupOn(survey.local, name);
    // If a service activates the whole group on all nodes, no guest can lock a volume exclusively.
    const hasRoomForGuests = uses.every(({ attributes }) => attributes['lv_name'] !== undefined);
    return group?.isShared === true ? [{ ...group, depend: uses[0]?.depend ?? '', hasRoomForGuests }] : [];
  });
  return {
    pools: groups.filter(({ hasRoomForGuests }) => hasRoomForGuests).map((group) => poolOf(survey, group)),
    disks: groups.flatMap((group) =>
      survey.local.volumes
        .filter((volume) => volume.group === group.name)
        .map((volume) => diskOf(survey, group, volume)),
    ),
  };
}

function handleOf({ nodes, local }: Survey, { depend }: SharedGroup, id: string): DiskHandle {
  return {
    path: `/dev/${id}`,
    service: { volumes: [id], attributes: { depend } },
    // Only the node that holds the volume's lock can change it.
    setTag: async (tag, isSet) => tagVolume((await activeNow(nodes, id))[0] ?? local, id, tag, isSet),
  };
}

function deactivation(nodes: readonly Node[], id: string): ReturnType<typeof onEach> {
  return onEach(nodes, `Deactivate ${id}`, (node) => node.run(['lvm', 'lvchange', '--activate', 'n', id]));
}

function poolOf(survey: Survey, group: SharedGroup): Pool {
  const { local, clock } = survey;
  return {
    name: group.name,
    design: 'clvm',
    free: group.free,
    isOwned: true,
    async create({ name, size, tags, fill, overwritten: start = 0 }) {
      const id = `${group.name}/${name}`;
      requireSpace(local, group, size - (local.volumes.find((one) => one.id === id)?.size ?? 0));
      const steps: Step[] = [
        {
          text: `Create the shared volume ${id} (${sizeText(size)})`,
          run: () => createVolume(local, group.name, name, size, tags),
        },
        {
          text: `Zero ${start > 0 ? 'the end of ' : ''}${id}`,
          isLong: true,
          run: (report) => zeroVolume(clock, local, id, { start, report }),
        },
        ...(fill?.(`/dev/${id}`) ?? []),
        ...deactivation([local], id),
      ];
      return { ...handleOf(survey, group, id), steps };
    },
  };
}

/** The guest may have moved since the plan was made. */
async function activeNow(nodes: readonly Node[], id: string): Promise<readonly Node[]> {
  return nodesWhere(nodes, async (node) =>
    (await readVolumes(node)).some((one) => one.id === id && one.isActive),
  );
}

async function extension(
  { nodes, local, clock }: Survey,
  volume: Volume,
  size: number,
): Promise<readonly Step[]> {
  const { id, group } = volume;
  // An interrupted command may have left the temporary volume locked by another node.
  const node =
    nodes.find(({ volumes }) =>
      volumes.some((one) => one.id === `${group}/${temporaryName(volume)}` && one.isActive),
    ) ?? local;
  const { zero, extend } = await planExtension(clock, node, volume, size);
  return [
    ...(zero === undefined
      ? []
      : [{ text: `Zero the space to be added to ${id}`, isLong: true as const, run: zero }]),
    { text: `Extend ${id}`, run: async () => extend((await activeNow(nodes, id))[0]) },
  ];
}

function diskOf(survey: Survey, group: SharedGroup, volume: Volume): Disk {
  const { nodes, local } = survey;
  const { id, name, size } = volume;
  const volumeOn = (node: Node): Volume | undefined =>
    nodes.find((one) => one.id === node.id)?.volumes.find((one) => one.id === id);
  const active = nodes.filter((node) => volumeOn(node)?.isActive);
  return {
    ...handleOf(survey, group, id),
    name,
    design: 'clvm',
    pool: group.name,
    size,
    tags: [volume.tags],
    openOn: nodes.find((node) => volumeOn(node)?.isOpen)?.name,
    activation: [],
    pathsOn: (node) => volumeOn(node)?.paths ?? [],
    isUsedBy: (resource) =>
      ['clvm', 'lvm'].includes(resource.type) &&
      groupOf(resource) === group.name &&
      resource.attributes['lv_name'] === name,
    currentSize: (node) => volumeSize(node, id),
    setWritable: (isWritable) => local.run(['lvm', 'lvchange', '--activate', isWritable ? 'ey' : 'n', id]),
    async growth(wanted) {
      requireNoSnapshots(local, volume);
      return [
        ...(wanted > size ? await extension(survey, volume, wanted) : []),
        ...onEach(nodes, `Refresh the size of ${id}`, async (node) => {
          if ((await activeNow([node], id)).length > 0) await node.run(['lvm', 'lvchange', '--refresh', id]);
        }),
      ];
    },
    async removal() {
      requireNoSnapshots(local, volume);
      return [
        ...deactivation(active, id),
        { text: `Delete the shared volume ${id}`, run: () => removeVolume(local, id) },
      ];
    },
  };
}
