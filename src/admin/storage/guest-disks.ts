/** Plans the disks of a new guest. Each new disk has a tag that reserves it for a repetition of the same command. */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { checksum } from '#src/base/checksum.ts';
import {
  type DiskHandle,
  hasTag,
  isIncomplete,
  type NewDisk,
  RESERVED,
  type SurveyedNode,
} from './designs/design.ts';
import { existingDisk, newDisk, type PlannedDisk } from './disk-create.ts';
import { type DiskDrive, serialOf } from './guest-drives.ts';
import { imageCopy } from './guest-media.ts';
import { type Firmware, firmwareOfDisk, firmwareOfImage } from './images/firmware.ts';
import {
  choosePool,
  findDisk,
  type Inventory,
  requireDisk,
  requireUnused,
  takeInventory,
} from './inventory.ts';
import { fail } from './node.ts';
import { type Report, runStep, type Step } from './plan.ts';
import type { Placement } from './scope.ts';
import { sizeText } from './values.ts';

export interface DiskRequest extends Placement {
  /** The size of a new disk, or the name of an existing one. The guest boots from it. */
  readonly disk: number | string;
  readonly moreDisks?: readonly (number | string)[];
  /** The content of the first disk. */
  readonly image?: string;
  /** False accepts an image or CD that is not recognized or appears incomplete. */
  readonly imageCheck?: boolean;
}

export interface GuestDisks {
  readonly steps: readonly Step[];
  /** How the guest's service refers to the disks. */
  readonly service: Pick<GuestAddCommand, 'drbd' | 'volumes'> & { readonly depend: readonly string[] };
  /** The paths are final once the steps have run. */
  drives(): readonly DiskDrive[];
  release(): Promise<void>;
  setTag(tag: string, isSet: boolean): Promise<void>;
}

export interface Wanted extends Pick<NewDisk, 'overwritten'> {
  readonly name: string;
  /** Undefined for a disk of `--use-disk`. */
  readonly size: number | undefined;
  /** The tag that reserves the disk; see `reservationOf`. */
  readonly tag: string;
  /** Checks the source of a new disk's content, and returns a function that plans the copy. */
  readonly content?: (() => Promise<NewDisk['fill']>) | undefined;
}

export function diskName(guest: string, index: number): string {
  return index === 0 ? guest : `${guest}-disk${index + 1}`;
}

/** The disks of `picket guest create`. `firmware` returns undefined if the first disk is new and empty, or cannot be read. */
export async function planGuestDisks(
  inventory: Inventory,
  nodes: readonly SurveyedNode[],
  guest: string,
  request: DiskRequest,
  isDefined: boolean,
): Promise<GuestDisks & { firmware(): Promise<Firmware | undefined> }> {
  const wanted = [request.disk, ...(request.moreDisks ?? [])].map((disk, index): Wanted => {
    if (typeof disk === 'string') return { name: disk, size: undefined, tag: '' };
    const image = index === 0 ? request.image : undefined;
    const content =
      image === undefined ? undefined : () => imageCopy(inventory, image, disk, request.imageCheck);
    return { name: diskName(guest, index), size: disk, tag: reservationOf([disk, image]), content };
  });
  return {
    ...(await planDisks(inventory, nodes, wanted, request, isDefined)),
    async firmware() {
      const { local } = inventory;
      const first = findDisk(inventory, wanted[0]?.name ?? '');
      const ofImage = request.image === undefined ? undefined : await firmwareOfImage(local, request.image);
      if (ofImage !== undefined || first === undefined || isIncomplete(first)) return ofImage;
      return firmwareOfDisk(local, first.pathsOn(local));
    },
  };
}

/** `isDefined` means that an interrupted command has already defined the guest with these disks. */
export async function planDisks(
  inventory: Inventory,
  nodes: readonly SurveyedNode[],
  wanted: readonly Wanted[],
  request: Placement,
  isDefined: boolean,
): Promise<GuestDisks> {
  const found = wanted.map(({ name }) => findDisk(inventory, name));
  const repeated = found.find((disk, index) => disk !== undefined && found.indexOf(disk) !== index);
  if (repeated !== undefined) fail(`disk ${repeated.name} is specified twice`);

  const disks: PlannedDisk[] = [];
  for (const one of wanted)
    disks.push(
      isDefined
        ? existingDisk(requireDisk(inventory, one.name))
        : await planDisk(inventory, nodes, one, request),
    );
  const created = wanted.filter((one) => !isDefined && isNew(inventory, one));
  requireRoom(inventory, created, request);

  /** The minor and the port of a DRBD resource depend on the previous disks, so it is planned again in its turn. */
  function later(one: Wanted, index: number): Step {
    let undos: NonNullable<Step['undo']>[] = [];
    async function run(report: Report, signal?: AbortSignal): Promise<void> {
      const current = await takeInventory(inventory, inventory.guests);
      const own = current.nodes.filter(({ id }) => nodes.some((node) => node.id === id));
      const disk = await planDisk(current, own, one, request);
      disks[index] = disk;
      for (const step of disk.steps) {
        report(step.text);
        if (step.commits) undos = [];
        if (step.undo !== undefined) undos.unshift(step.undo);
        await runStep(step, report, signal);
      }
    }
    async function undo(): Promise<void> {
      for (const action of undos) await action();
    }
    return { text: `Create the disk ${one.name} (${sizeText(one.size ?? 0)}) in the same way`, run, undo };
  }

  return {
    steps: wanted.flatMap((one, index) =>
      created.indexOf(one) > 0 ? [later(one, index)] : (disks[index]?.steps ?? []),
    ),
    service: serviceOf(disks),
    drives: () =>
      wanted.map(({ name }, index) => ({
        path: disks[index]?.path ?? '',
        serial: serialOf(found[index]?.name ?? name),
      })),
    async setTag(tag, isSet) {
      for (const disk of disks) await disk.setTag(tag, isSet);
    },
    async release() {
      for (const [index, one] of wanted.entries()) {
        const tags = new Set(found[index]?.tags.flat().filter((tag) => tag.startsWith(RESERVED)));
        if (created.includes(one)) tags.add(one.tag);
        for (const tag of tags) await disks[index]?.setTag(tag, false);
      }
    },
  };
}

export function serviceOf(disks: readonly DiskHandle[]): GuestDisks['service'] {
  const services = disks.map(({ service }) => service);
  const volumes = services.flatMap((service) => service.volumes ?? []);
  return {
    drbd: services.flatMap(({ drbd = [] }) => drbd),
    ...(volumes.length > 0 && { volumes }),
    depend: [...new Set(services.flatMap(({ attributes }) => attributes?.['depend'] ?? []))],
  };
}

function isNew(inventory: Inventory, { name, size }: Wanted): boolean {
  const existing = findDisk(inventory, name);
  return size !== undefined && (existing === undefined || isIncomplete(existing));
}

/** A pool checks only one disk at a time. */
function requireRoom(inventory: Inventory, created: readonly Wanted[], request: Placement): void {
  if (created.length < 2) return;
  const { name, free } = choosePool(inventory, request.pool);
  const needed = created.reduce(
    (sum, one) => sum + (one.size ?? 0) - (findDisk(inventory, one.name)?.size ?? 0),
    0,
  );
  if (needed > free)
    fail(
      `${name} has ${sizeText(free)} free, but the disks require ${sizeText(needed)}. Specify smaller sizes, or remove unused disks`,
    );
}

async function planDisk(
  inventory: Inventory,
  nodes: readonly SurveyedNode[],
  wanted: Wanted,
  { pool, link, ...scope }: Placement,
): Promise<PlannedDisk> {
  const { name, size, tag, overwritten } = wanted;
  if (size !== undefined && isNew(inventory, wanted)) {
    const fill = await wanted.content?.();
    return newDisk(inventory, choosePool(inventory, pool), {
      name,
      size,
      nodes,
      scope,
      link,
      fill,
      overwritten,
      tags: [tag],
    });
  }
  const existing = requireDisk(inventory, name);
  if (size !== undefined && !hasTag(existing, tag))
    fail(
      `disk ${name} already exists. To keep its data, specify --use-disk ${name} instead of --disk and --image. To delete it, run: picket disk remove ${name}`,
    );
  requireUnused(inventory, existing);
  if (existing.openOn !== undefined) fail(`disk ${existing.name} is in use on ${existing.openOn}`);
  if (existing.problem !== undefined && existing.activation.length === 0 && !isIncomplete(existing))
    fail(`disk ${existing.name} is ${existing.problem}. Restore its replication first`);
  return existingDisk(existing);
}

/** The values identify the size and the content of the disk. */
export function reservationOf(values: readonly unknown[]): string {
  return `${RESERVED}${digestOf(values)}`;
}

export function digestOf(values: readonly unknown[]): string {
  return checksum(JSON.stringify(values)).slice(0, 16);
}
