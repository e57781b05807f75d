/** Names the new disks of a guest that is copied. Their tags show how far an interrupted command has come. */
import { type Disk, isIncomplete, type NewDisk, OWNED, RESERVED, STARTING } from '../designs/design.ts';
import { SINGLE } from '../designs/single-copy.ts';
import { stemOf } from '../disk-names.ts';
import { digestOf, diskName, reservationOf, type Wanted } from '../guest-disks.ts';
import { attachmentsOf, type Inventory, usersOf } from '../inventory.ts';
import type { Guest } from '../tools/libvirt.ts';
import { MIB } from '../values.ts';

export interface SourceDisk {
  /** The name of the disk in the definition, such as `vda`. */
  readonly target: string;
  /** The size that the guest sees. */
  readonly size: number;
  readonly fill: NewDisk['fill'];
}

export interface Layout {
  /** The name of the first disk, from which the others are derived. */
  readonly base: string;
  readonly disks: readonly (Wanted & Pick<SourceDisk, 'target'>)[];
  /** The guest may have written to a disk with this tag, so the disk is never used as a fresh copy. */
  readonly startingTag: string;
  /** The definitions in which an interrupted command has already put these disks. */
  readonly finished: readonly Guest[];
  /** The disks of all interrupted commands for this guest that had a label. */
  readonly interrupted: readonly {
    readonly name: string;
    readonly label: string;
    /** Otherwise, the guest is defined with the disk, and may have written to it. */
    readonly isReserved: boolean;
  }[];
}

/** Disks may have been deleted since an interrupted command chose its names. */
const SPARE_ROUNDS = 100;
const LABELED = new RegExp(`^(${RESERVED}|${STARTING})[^_\\n]+_(.+)$`, 'm');

/** `identity` distinguishes the content from that of other commands. A later command can read `label` from the tags. */
export function layoutOf(
  inventory: Inventory,
  guest: string,
  identity: readonly unknown[],
  sources: readonly SourceDisk[],
  label?: string,
): Layout {
  const suffix = label === undefined ? '' : `_${label}`;
  const tags = sources.map(({ target }) => reservationOf([guest, identity, target]) + suffix);
  const startingTag = `${STARTING}${digestOf([guest, identity])}${suffix}`;
  const namesOf = (base: string): readonly string[] => sources.map((_, index) => diskName(base, index));
  const disksOf = (base: string): readonly Disk[] =>
    inventory.disks.filter(({ name }) => namesOf(base).includes(name));
  const isReserved = (disk: Disk): boolean => disk.tags.flat().some((tag) => tags.includes(tag));
  const isStarting = (disk: Disk): boolean => disk.tags.flat().includes(startingTag);
  const finishedWith = (base: string): readonly Guest[] =>
    inventory.guests.filter(
      (defined) =>
        defined.name === guest &&
        sources.every(({ target }, index) =>
          disksOf(base).some(
            (disk) =>
              disk.name === diskName(base, index) &&
              attachmentsOf(defined, disk).some((one) => one.target === target),
          ),
        ),
    );
  // A disk whose second copy is on an absent node can be neither replaced nor used.
  const isUsable = (disk: Disk): boolean =>
    (isIncomplete(disk) || (isReserved(disk) && !isStarting(disk))) &&
    ((inventory.absent ?? []).length === 0 || disk.design !== 'drbd' || disk.tags.flat().includes(SINGLE));
  // The volumes that a guest is imported from often have its name.
  const foreign = inventory.nodes.flatMap(({ volumes }) =>
    volumes.filter((one) => !one.tags.includes(OWNED)),
  );
  const isFree = (base: string): boolean =>
    disksOf(base).every(isUsable) && !foreign.some(({ name }) => namesOf(base).includes(name));

  const stem = stemOf(guest);
  const bases = Array.from({ length: inventory.disks.length + foreign.length + SPARE_ROUNDS }, (_, index) =>
    index === 0 ? stem : `${stem}-r${index + 1}`,
  );
  const begun = bases.filter((one) => disksOf(one).some((disk) => isReserved(disk) || isStarting(disk)));
  const running = inventory.guests.filter(({ name, isRunning }) => name === guest && isRunning);
  const resumed = begun.find(
    (one) => finishedWith(one).length > 0 && running.every((copy) => finishedWith(one).includes(copy)),
  );
  const base = resumed ?? begun.find(isFree) ?? bases.find(isFree) ?? stem;
  return {
    base,
    startingTag,
    disks: sources.map(({ target, size, fill }, index) => ({
      target,
      name: diskName(base, index),
      size: Math.ceil(size / MIB) * MIB,
      tag: tags[index] ?? '',
      content: async () => fill,
    })),
    finished: resumed === undefined ? [] : finishedWith(base),
    interrupted: inventory.disks
      .filter(({ name }) => name.startsWith(stem) && /^(-r\d+)?(-disk\d+)?$/.test(name.slice(stem.length)))
      .flatMap((disk) => {
        const [, prefix, found] = LABELED.exec(disk.tags.flat().join('\n')) ?? [];
        const isCurrent = prefix === RESERVED || usersOf(inventory, disk).guests.includes(guest);
        return found !== undefined && isCurrent
          ? { name: disk.name, label: found, isReserved: prefix === RESERVED }
          : [];
      }),
  };
}
