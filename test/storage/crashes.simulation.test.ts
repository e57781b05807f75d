/** A storage command that is interrupted after any change finishes when it is repeated, and never damages other data. */
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { parseRecord } from '#src/admin/storage/snapshot-record.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import {
  CDROMS,
  diskAttach,
  diskCreate,
  diskGrow,
  diskInit,
  diskRemove,
  drbdResolve,
  drbdSetLink,
  guestCdrom,
  guestCreate,
  guestRemove,
  IMAGE,
  nodeRebuild,
  pendingRebuild,
} from './commands.ts';
import {
  diskElement,
  expectUnmixed,
  guestImport,
  guestRestore,
  hasFinishedRestore,
  withFirmware,
  withOriginal,
} from './copies.ts';
import { reboot, reconcile } from './model/daemon.ts';
import { replicate } from './model/replication.ts';
import { run } from './model/run.ts';
import { GIB, type World } from './model/state.ts';
import { COPY, expectOneSet, guestRevert, guestSnapshot, snapshotDelete, withSnapshot } from './snapshots.ts';
import {
  bareWorld,
  contentsOf,
  copiesOf,
  DESIGNS,
  exposedIn,
  peerAway,
  peerReturns,
  populatedWorld,
  replaceDisk,
  replaceServer,
  splitBrain,
  stateOf,
  succeed,
} from './worlds.ts';

interface Case {
  readonly name: string;
  /** The hosts are bare if there is no design. */
  readonly design?: (typeof DESIGNS)[number];
  readonly prepare?: (world: World) => unknown;
  readonly command: Planner;
  /** The only existing disk whose data may change. */
  readonly destroys?: string;
  /** The final content of each copy of these disks. */
  readonly contents: Readonly<Record<string, readonly string[]>>;
  readonly running?: readonly string[];
  readonly isFinished?: (world: World) => boolean;
  /** Called before each change. */
  readonly invariant?: (world: World) => void;
  /** The refusal of a repeated command that has nothing left to do. */
  readonly refusal?: RegExp;
}

const hasGrown = ({ hosts }: World): boolean => Math.floor((hosts[0].running.get('web') ?? 0) / GIB) === 3;

function casesOf(design: (typeof DESIGNS)[number]): readonly Case[] {
  const copies = (content: string): readonly string[] => (design === 'drbd' ? [content, content] : [content]);
  const storage = { drbd: [], gfs2: ['gfs2', 'gfs2'], clvm: ['LVM2_member', 'LVM2_member'] }[design];
  const web = copies('data of web');
  const cases: readonly Case[] = [
    { name: 'disk init', command: diskInit(design), contents: { storage }, running: [] },
    {
      name: 'disk create',
      design,
      command: diskCreate('new'),
      contents: { new: copies('zeros') },
      refusal: /disk new already exists/,
    },
    // CD images are handled identically in all designs, and they double the number of changes.
    {
      name: 'guest create',
      design,
      command: guestCreate('new', design === 'drbd' ? CDROMS : {}),
      contents: { new: copies(`copy of ${IMAGE}`) },
      running: ['db', 'web', 'new'],
    },
    {
      name: 'guest create --use-disk',
      design,
      command: guestCreate('new', { disk: 'spare' }),
      contents: { spare: copies('data of spare') },
      running: ['db', 'web', 'new'],
    },
    {
      name: 'guest restore of an existing guest',
      design,
      prepare: withFirmware,
      command: guestRestore(),
      contents: { web, 'web-r2': copies('copy of vda.qcow2') },
      invariant: expectUnmixed,
      isFinished: hasFinishedRestore,
    },
    {
      name: 'guest snapshot',
      design,
      command: guestSnapshot(),
      contents: { web, 'web-s1': copies(COPY) },
      refusal: /already has a snapshot/,
    },
    {
      name: 'guest revert',
      design,
      prepare: withSnapshot,
      command: guestRevert(),
      contents: { web, 'web-s1': copies(COPY) },
      invariant: expectOneSet,
    },
    {
      name: 'guest snapshot --delete after a revert',
      design,
      prepare: (world) => withSnapshot(world).then(() => succeed(world, guestRevert())),
      command: snapshotDelete(),
      destroys: 'web',
      contents: { web: [], 'web-s1': copies(COPY) },
    },
    {
      name: 'disk create --attach',
      design,
      command: diskAttach('new', 'web', '1G'),
      contents: { new: copies('zeros'), web },
    },
    { name: 'disk grow 3G', design, command: diskGrow('web', '3G'), contents: { web } },
    // Once the guest has the new size, another +1G is a new request.
    {
      name: 'disk grow +1G',
      design,
      command: diskGrow('web', '+1G'),
      contents: { web },
      isFinished: hasGrown,
    },
    {
      name: 'disk remove',
      design,
      command: diskRemove('spare'),
      destroys: 'spare',
      contents: { spare: [] },
      refusal: /there is no disk/,
    },
    {
      name: 'guest remove',
      design,
      command: guestRemove('web'),
      contents: { web },
      running: ['db'],
      refusal: /there is no guest/,
    },
    {
      name: 'guest remove --delete-disk',
      design,
      command: guestRemove('web', 'web'),
      destroys: 'web',
      contents: { web: [] },
      running: ['db'],
      refusal: /there is no guest/,
    },
    {
      name: 'node rebuild',
      design,
      prepare: design === 'gfs2' ? replaceDisk : replaceServer,
      command: nodeRebuild(),
      contents: { storage, web, spare: copies('data of spare') },
    },
  ];
  return cases.map((one) => ({ ...one, name: `${one.name} (${design})` }));
}

const CASES: readonly Case[] = [
  ...DESIGNS.flatMap(casesOf),
  {
    name: 'node rebuild of a disk',
    design: 'drbd',
    prepare: replaceDisk,
    command: nodeRebuild(),
    contents: { web: ['data of web', 'data of web'] },
  },
  {
    name: 'guest create with two disks',
    design: 'drbd',
    command: guestCreate('new', { moreDisks: [GIB] }),
    contents: { 'new-disk2': ['zeros', 'zeros'] },
    running: ['db', 'web', 'new'],
  },
  {
    name: 'guest restore --as with two disks',
    design: 'clvm',
    command: guestRestore({ as: 'new' }, { targets: ['vda', 'vdb'] }),
    contents: { new: ['copy of vda.qcow2'], 'new-disk2': ['copy of vdb.qcow2'] },
    running: ['db', 'web', 'new'],
    refusal: /guest new already exists/,
  },
  {
    name: 'guest restore without the peer',
    design: 'drbd',
    prepare: peerAway,
    command: guestRestore(),
    contents: { 'web-r2': ['copy of vda.qcow2'] },
    isFinished: hasFinishedRestore,
  },
  {
    name: 'guest import',
    design: 'drbd',
    prepare: (world) => withOriginal(world, diskElement('vda', '/dev/vg0/backup')),
    command: guestImport(),
    contents: { old: ['copy of /dev/vg0/backup', 'copy of /dev/vg0/backup'] },
    running: ['db', 'web', 'old'],
    refusal: /old is already in cluster.xml/,
  },
  {
    name: 'guest create without the peer',
    design: 'drbd',
    prepare: peerAway,
    command: guestCreate('new'),
    contents: { new: [`copy of ${IMAGE}`] },
    running: ['db', 'web', 'new'],
  },
  {
    name: 'node rebuild --pending',
    design: 'drbd',
    async prepare(world) {
      peerAway(world);
      await succeed(world, guestCreate('new'));
      peerReturns(world);
    },
    command: pendingRebuild(),
    contents: { new: [`copy of ${IMAGE}`, `copy of ${IMAGE}`] },
    running: ['db', 'web', 'new'],
  },
  {
    name: 'disk attach',
    design: 'drbd',
    command: diskAttach('spare', 'web'),
    contents: { spare: ['data of spare', 'data of spare'] },
  },
  ...Object.entries({ 'RAID 1': { segmentType: 'raid1' }, 'DRBD 9': { drbdVersion: 9 } }).map(
    ([name, settings]) => ({
      name: `disk grow (${name})`,
      design: 'drbd' as const,
      prepare: (world: World) => void Object.assign(world, settings),
      command: diskGrow('web', '3G'),
      contents: { web: ['data of web', 'data of web'] },
    }),
  ),
  { name: 'guest cdrom', design: 'drbd', command: guestCdrom('web', '/root/installer.iso'), contents: {} },
  { name: 'guest cdrom --eject', design: 'drbd', command: guestCdrom('web'), contents: {} },
  {
    name: 'drbd set-link',
    design: 'drbd',
    command: drbdSetLink('lan'),
    contents: { web: ['data of web', 'data of web'] },
  },
  {
    name: 'drbd resolve',
    design: 'drbd',
    prepare: splitBrain,
    command: drbdResolve('web', 'node2'),
    destroys: 'web',
    contents: { web: ['changes of node1', 'changes of node1'], 'web.split1': ['changes of node2'] },
  },
];

/** Collects the disks that were removed, replaced, shrunk or written, and any exposed old data, at each call to `observe`. */
function watchData(world: World, except: string | undefined, invariant: Case['invariant']) {
  const watched = ['root', 'backup', 'storage', 'db', 'web', 'web-s1', 'spare']
    .filter((name) => name !== except)
    .flatMap((name) => copiesOf(world, name).map((medium) => ({ name, medium, ...medium })));
  const damaged = new Set<string>();
  function observe(): void {
    invariant?.(world);
    for (const { name, medium, content, size } of watched)
      if (medium.content !== content || medium.size < size || !copiesOf(world, name).includes(medium))
        damaged.add(name);
    for (const kind of exposedIn(world, 'web')) damaged.add(kind);
  }
  return { damaged, observe };
}

function finalState(world: World, reboots: boolean): World {
  replicate(world, 3_600_000);
  reconcile(world);
  // A reboot takes down the resources that are not in cluster.xml, so the uninterrupted run needs one too.
  if (reboots) reboot(world);
  // Each attempt to resolve a split brain deliberately takes its own snapshot.
  world.hosts[1].groups.get('vg0')?.volumes.delete('web.split2');
  // Each attempt writes further revisions of a snapshot's record.
  for (const { files } of world.hosts)
    for (const [path, file] of [...files].filter(([one]) => /snapshot-\d+\.json$/.test(one)))
      files
        .set(path.replace(/-\d+\.json$/, ''), { ...file, content: JSON.stringify(parseRecord(file.content)) })
        .delete(path);
  return world;
}

describe.each(CASES.map((one) => [one.name, one] as const))(
  '%s',
  (_name, {
    design,
    prepare,
    command,
    destroys,
    contents,
    running = ['db', 'web'],
    isFinished,
    invariant,
    refusal,
  }) => {
    test.each([
      ['a crash', false],
      ['a crash and a reboot', true],
    ])('finishes after %s at any point', async (_fault, reboots) => {
      const initial = design === undefined ? bareWorld() : await populatedWorld(design);
      await prepare?.(initial);
      const reference = structuredClone(initial);
      const { changes } = await succeed(reference, command);
      expect(changes).not.toEqual([]);
      for (const [disk, wanted] of Object.entries(contents))
        expect(contentsOf(reference, disk)).toEqual(wanted);
      expect([...reference.hosts[0].running.keys()]).toEqual(running);
      const expected = finalState(reference, reboots);

      for (const { slow, crashAfter, label } of await crashPoints(initial, command)) {
        const world = structuredClone(initial);
        const { damaged, observe } = watchData(world, destroys, invariant);
        await run(world, command, { slow, crashAfter, observe });
        if (reboots) reboot(world);
        if (isFinished?.(world) !== true) {
          const { ok, message } = await run(world, command, { observe });
          // A restore leaves it to the operator to start a guest that may have run.
          const advised = /not restored again.*run: picket enable (\S+)/s.exec(message)?.[1];
          world.disabled = world.disabled.filter((id) => id !== advised);
          expect(ok || advised !== undefined || refusal?.test(message), `${label}: ${message}`).toBe(true);
        }
        observe();
        expect([...damaged], label).toEqual([]);
        // The strict comparison is much faster, and usually sufficient.
        if (!isDeepStrictEqual(finalState(world, reboots), expected))
          expect(stateOf(world), label).toEqual(stateOf(expected));
      }
    });
  },
);

/** One point for each distinct set of executed changes, whichever node is ahead. */
async function crashPoints(initial: World, command: Planner) {
  const points = new Map<string, { slow: string; crashAfter: number; label: string }>();
  for (const slow of ['node1', 'node2']) {
    const { changes } = await run(structuredClone(initial), command, { slow });
    for (const [index, change] of changes.entries()) {
      const crashAfter = index + 1;
      points.set(changes.slice(0, crashAfter).sort().join(), {
        slow,
        crashAfter,
        label: `crash after change ${crashAfter} (${change}) with a slow ${slow}`,
      });
    }
  }
  return points.values();
}
