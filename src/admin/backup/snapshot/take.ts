/** `picket guest snapshot`: copies one point in time of a guest to new disks. It is usable only once its record is `ready`. */
import { parseDefinition } from '#src/admin/storage/copies/definition.ts';
import { onNewDisks } from '#src/admin/storage/copies/guest-copy.ts';
import { type Disk, INCOMPLETE } from '#src/admin/storage/designs/design.ts';
import { stemOf } from '#src/admin/storage/disk-names.ts';
import { diskName, planDisks } from '#src/admin/storage/guest-disks.ts';
import { convertImage } from '#src/admin/storage/images/convert.ts';
import { choosePool, type Inventory, requireDisk, takeInventory } from '#src/admin/storage/inventory.ts';
import { type Cluster, fail, namesOf, UNLIMITED } from '#src/admin/storage/node.ts';
import { type Plan, type Report, runAll, type Step } from '#src/admin/storage/plan.ts';
import { localNodesIn, type Placement } from '#src/admin/storage/scope.ts';
import {
  deletionAdvice,
  diskId,
  type SnapshotRecord,
  storeSnapshot,
} from '#src/admin/storage/snapshot-record.ts';
import { MIB, sizeText } from '#src/admin/storage/values.ts';
import { sameJson } from '#src/base/json.ts';
import { renderTree } from '#src/base/xml/tree.ts';
import { dataDisks } from '../restore/present-disks.ts';
import { diskAt, type PresentGuest, poolOf, requirePlaceFor } from '../restore/rollback.ts';
import { savedFirmware } from '../restore/saved-firmware.ts';
import type { Export, ExportedFile } from '../source/protocol.ts';
import { deletableDisks, planSnapshotDelete, requireIdle } from './delete.ts';
import { idleResources, idleSteps } from './idle-service.ts';
import {
  currentRecord,
  disksOf,
  encodeFirmware,
  findGuest,
  recordSteps,
  requireNotHeld,
  snapshotTag,
} from './sets.ts';

/** The guest, as `withExport` provides it. */
export interface SnapshotSource {
  preview(): Promise<Pick<Export, 'disks' | 'warnings'>>;
  /** Resolves only if `work` has read one point in time. */
  read(
    work: (exported: Export, socket: string) => Promise<void>,
    report: Report,
    signal?: AbortSignal,
  ): Promise<Export>;
}

export async function planSnapshot(
  cluster: Cluster,
  name: string,
  source: SnapshotSource,
  request: Pick<Placement, 'pool' | 'link'>,
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const { clock, local } = inventory;
  const present =
    (await findGuest(inventory, name)) ?? fail(`there is no guest ${name}; see picket guest list`);
  requireNotHeld(present);
  const earlier = currentRecord(inventory, name, present);
  if (earlier?.state === 'ready') return existingSnapshot(inventory, present, earlier);
  const { stored = fail(`the cluster has no definition of ${name}. Start the guest once, and try again`) } =
    present;
  parseDefinition(Buffer.from(stored), `the definition of ${name}`);
  const nodes = localNodesIn(inventory, present.service);

  const preview = await source.preview();
  const own = dataDisks(stored).flatMap((drive) => diskAt(inventory, drive.source)?.name ?? []);
  const pool = choosePool(inventory, request.pool ?? poolOf(inventory, own)).name;
  const leftovers = earlier === undefined ? [] : deletableDisks(inventory, name, earlier);
  const base = freeBase(inventory, name, leftovers);
  const wanted = preview.disks.map(({ target, virtualSize }, index) => ({
    target,
    virtualSize,
    name: diskName(base, index),
    id: diskId({ pool, name: diskName(base, index) }),
    size: Math.ceil(virtualSize / MIB) * MIB,
    tag: snapshotTag(name),
  }));
  if (
    earlier?.state === 'deleting' ||
    leftovers.some((disk) => !wanted.some(({ id }) => id === diskId(disk)))
  )
    fail(
      `an interrupted command has left a part of a snapshot. To delete it, run: picket guest snapshot ${name} --delete`,
    );
  for (const disk of leftovers) requireIdle(inventory, name, disk);
  // The first steps mark the leftovers as incomplete, so they are created again, and read as zeros.
  const marked = inventory.disks.map((disk) =>
    leftovers.includes(disk) ? { ...disk, tags: disk.tags.map((tags) => [...tags, INCOMPLETE]) } : disk,
  );
  const disks = await planDisks(
    { ...inventory, disks: marked },
    nodes,
    wanted,
    { ...request, pool, domain: present.service.domain, nodes: present.service.nodes },
    false,
  );
  requirePlaceFor(present.service, disks.service);

  let record: SnapshotRecord = {
    format: 1,
    state: 'copying',
    time: '',
    consistency: '',
    isReverted: false,
    inactive: {
      definition: '',
      tpm: {},
      disks: wanted.map(({ target, id }) => ({ target, id, counterpart: '' })),
      wasUsed: false,
    },
  };
  const store = (): Promise<void> => storeSnapshot(inventory, name, record);

  async function copy(report: Report, signal?: AbortSignal): Promise<void> {
    const current = await takeInventory(inventory);
    const copies = wanted.map((one) => ({ ...one, disk: requireDisk(current, one.id) }));
    await disks.setTag(INCOMPLETE, true);
    for (const { disk } of copies) await disk.setWritable?.(true, report);
    async function work(exported: Export, socket: string): Promise<void> {
      const sizes = (all: Export['disks']): unknown =>
        all.map(({ target, virtualSize }) => [target, virtualSize]);
      if (!sameJson(sizes(exported.disks), sizes(preview.disks)))
        fail(`the disks of ${name} have changed since the plan was made`);
      for (const { target, virtualSize: size, disk } of copies) {
        report(`copying ${target} (${sizeText(size)}) as of ${exported.time}`);
        const source = `nbd+unix:///${target}?socket=${socket}`;
        await convertImage(clock, local, { source, target: disk.path, format: 'raw', size }, report);
        await local.run(['sync', '--data', disk.path], UNLIMITED);
      }
    }
    const exported = await source.read(work, report, signal);
    for (const warning of exported.warnings)
      if (!preview.warnings.includes(warning)) report(`Warning: ${warning}`);
    for (const { disk } of copies) await disk.setWritable?.(false, report);
    await disks.setTag(INCOMPLETE, false);
    record = await completed(current, record, exported, report);
  }

  const steps: readonly Step[] = [
    ...leftovers.map((disk) => ({
      text: `Discard the interrupted copy on ${disk.name}`,
      run: () => disk.setTag(INCOMPLETE, true),
    })),
    { text: `Reserve ${namesOf(wanted)} for the snapshot`, run: store },
    ...disks.steps,
    {
      text: `Copy one point in time of ${name} to ${namesOf(wanted)}`,
      run: copy,
      commits: true,
      undo: async () => runAll((await planSnapshotDelete(cluster, name)).steps),
    },
    { text: 'Save the definition and the firmware state on all nodes', run: store, commits: true },
    ...idleSteps(inventory, name, disks.service.drbd, present.service),
  ];
  return {
    steps,
    warnings: preview.warnings,
    result: () => ({
      ok: true,
      message: [
        `The snapshot of ${name} has the state of ${record.time} (${record.consistency}), on ${namesOf(wanted)}`,
        `To return to it, run: picket guest revert ${name}`,
        `To delete it, run: picket guest snapshot ${name} --delete`,
      ].join('\n'),
      time: record.time,
      consistency: record.consistency,
      disks: wanted.map((one) => one.name),
    }),
  };
}

/** This is a failure, because a script would otherwise continue with an outdated snapshot. */
function existingSnapshot(
  inventory: Inventory,
  { name, service }: PresentGuest,
  record: SnapshotRecord,
): Plan {
  const message = `${name} already has a snapshot of ${record.time}${record.isReverted ? ', and was reverted to it' : ''}, so no new one was taken. ${deletionAdvice(name)}`;
  return {
    steps: [
      ...recordSteps(inventory, name, record, 'Save the existing snapshot on all nodes'),
      ...idleSteps(inventory, name, idleResources(disksOf(inventory, record.inactive)), service),
    ],
    result: () => ({ ok: false, message }),
  };
}

function freeBase({ disks, nodes }: Inventory, guest: string, leftovers: readonly Disk[]): string {
  const taken = [...disks, ...nodes.flatMap(({ volumes }) => volumes)]
    .filter(({ name }) => !leftovers.some((disk) => disk.name === name))
    .map(({ name }) => name.replace(/-disk\d+$/, ''));
  for (let number = 1; ; number++) {
    const base = `${stemOf(guest)}-s${number}`;
    if (!taken.includes(base)) return base;
  }
}

async function completed(
  inventory: Inventory,
  record: SnapshotRecord,
  { files, time, consistency }: Export,
  report: Report,
): Promise<SnapshotRecord> {
  const read = (file: ExportedFile | undefined): Buffer => Buffer.from(file?.base64 ?? '', 'base64');
  const definition = read(files.find(({ role }) => role === 'definition'));
  const originals = dataDisks(String(definition));
  const { disks } = record.inactive;
  const paths = new Map(disks.map(({ target, id }) => [target, requireDisk(inventory, id).path]));
  const inactive = {
    definition: renderTree(onNewDisks(inventory, parseDefinition(definition, 'the export'), paths, report)),
    ...encodeFirmware(await savedFirmware(files, read, 'the export')),
    disks: disks.map((disk) => ({
      ...disk,
      counterpart: originals.find(({ target }) => target === disk.target)?.source ?? '',
    })),
    wasUsed: false,
  };
  return { ...record, state: 'ready', time, consistency, inactive };
}
