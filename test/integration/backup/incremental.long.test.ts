/**
 * Incremental backups with real libvirt and QEMU, under seeded writes, discards and faults. The guest itself writes to
 * vda. The test writes to vdb (raw) and vdc (qcow2) through the guest's devices, and keeps a model of them.
 */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { beforeAll, expect, test } from 'vitest';
import type { Captured } from '#src/admin/backup/capture/capture.ts';
import { openStore } from '#src/admin/backup/open.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { createDice } from '#src/sim/random.ts';
import { writeDisk } from '#test/backup/fixtures.ts';
import { assembleGuest, guestDisk } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { must } from '#test/lab/run.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import {
  backUp,
  expectReleased,
  hasRejoined,
  lab,
  missing,
  shell,
  startedOn,
  target,
  useHosts,
} from './hosts.ts';

const CLUSTER = 1 << 16;
const SEED = Number(process.env['PICKET_SEED'] ?? 1);
const always = test.skipIf(missing);
const labTest = ifThorough(always);

/** Runs the next script in /run/steps before the call of virsh that has its name, so that a test can act within a backup. */
const STEPPING_VIRSH = `#!/bin/sh
for step in /run/steps/*; do break; done
case "$*" in *"\${step#*_}"*) mv "$step" /run/step 2>/dev/null && HELPER=$PPID sh -e /run/step >&2 3>&- ;; esac
exec /usr/bin/virsh "$@"
`;
/** The steps are: with the new bitmap, after the point in time, and with the exported bitmap. */
const STEPS = ['backup-begin', 'dumpxml --domain', 'domblkinfo'];

const model = { vdb: Buffer.alloc(16 * MIB + 4096, 'guest data'), vdc: Buffer.alloc(16 * MIB) };
/** The checksums of each backup's disks. */
const expected = new Map<string, Readonly<Record<string, string>>>();
const pinned = new Set<string>();
let dice = createDice(SEED);
let [owner, peer] = ['n1', 'n2'];
let newest = '';
let periodic = 0;

/** Why the next backup cannot use the bitmaps. */
type Reason = { readonly compared: RegExp } | { readonly full: RegExp };

useHosts({
  attributes: 'shutdown_timeout="1s"',
  async prepare(hosts, definition) {
    await addDisk(hosts, 'db', guestDisk(await readFile(await assembleGuest(hosts.directory)), {}));
    await addDisk(hosts, 'data', model.vdb);
    const image = `${hosts.directory}/empty.qcow2`;
    await must(['qemu-img', 'create', '-f', 'qcow2', image, String(model.vdc.length)]);
    await addDisk(hosts, 'image', await readFile(image), 64 * MIB);
    const third = `<disk type='block' device='disk'><driver name='qemu' type='qcow2' cache='none'/>
      <source dev='/run/luns/image'/><target dev='vdc' bus='virtio'/></disk>`;
    return definition
      .replace('<serial', `${third}<serial`)
      .replaceAll("cache='none'", "cache='none' discard='unmap'");
  },
});

beforeAll(async () => {
  if (missing !== undefined) return;
  for (const node of lab().nodes) {
    await writeFile(await lab().inside(node, '/run/virsh'), STEPPING_VIRSH);
    await shell(
      node,
      'install /run/virsh /usr/local/bin/virsh.new; mv /usr/local/bin/virsh.new /usr/local/bin/virsh',
    );
  }
});

/** Changes the model, and returns the command that does the same to the guest. */
function writes(hasJob = false): string {
  const commands = Array.from({ length: 6 }, () => {
    const [index, disk] = dice.pick([
      [1, model.vdb],
      [2, model.vdc],
    ] as const);
    // QEMU ignores discards during a backup job.
    const kind = dice.pick(['write -P', 'write -P', 'write -z', hasJob ? 'write -z -u' : 'discard']);
    // qcow2 ignores the discard of a partial cluster.
    const unit = kind === 'discard' ? CLUSTER : 512;
    const length = unit * (1 + dice.below((3 * CLUSTER) / unit));
    const last = Math.floor((disk.length - length) / unit);
    const offset = unit * (dice.chance(0.1) ? last : dice.below(last));
    const byte = kind === 'write -P' ? 1 + dice.below(255) : 0;
    disk.fill(byte, offset, offset + length);
    const device = `/machine/peripheral/virtio-disk${index}/virtio-backend`;
    return `qemu-monitor-command db --hmp 'qemu-io -d ${device} \\"${kind} ${byte || ''} ${offset} ${length}\\"'`;
  });
  return `/usr/bin/virsh "${commands.join(';')}"`;
}

async function backUpWith(
  scripts: readonly string[],
  options: string,
): Promise<Partial<Captured & { ok: boolean }>> {
  const steps = await lab().inside(owner, '/run/steps');
  await mkdir(steps, { recursive: true });
  for (const [index, script] of scripts.entries())
    await writeFile(`${steps}/${index}_${STEPS[index]}`, script);
  return { ...(await backUp(dice.pick([owner, peer]), options)) } as Partial<Captured>;
}

const checksum = async (path: string): Promise<string> => hash('sha256', await readFile(path));
const modelChecksums = () => ({ vdb: hash('sha256', model.vdb), vdc: hash('sha256', model.vdc) });
const qmp = (execute: string): Promise<string> =>
  shell(owner, `virsh qemu-monitor-command db '{"execute":"${execute}"}'`);
const bitmaps = async (): Promise<readonly string[]> =>
  (await qmp('query-named-block-nodes')).match(/"name":"picket-[^"]*/g) ?? [];

/** Makes a backup with writes at each step, which must use the bitmaps unless a reason is given. */
async function save(reason?: Reason, retention = '--keep 3'): Promise<void> {
  await shell(owner, writes());
  const early = writes();
  const checksums = modelChecksums();
  const reference = `${lab().shared}/reference.raw`;
  const socket = '$(ls /var/lib/libvirt/qemu/domain-*-db/picket-backup.sock)';
  const copy = `qemu-img convert -f raw "nbd+unix:///vda?socket=${socket}" ${reference}`;
  const result = await backUpWith(
    [early, writes(true), `${writes(true)}; ${copy}`],
    `--incremental 100 ${retention}`,
  );
  // The guest's turn comes once in a full run. It is repeated if that backup is deleted.
  if (result.fullReason?.includes('periodic')) expect(++periodic).toBeLessThanOrEqual(2);
  else if (reason && 'full' in reason) expect(result.fullReason).toMatch(reason.full);
  else {
    expect(result).toMatchObject({ parent: newest });
    expect(result.comparisonReason).toEqual(reason && expect.stringMatching(reason.compared));
    expect(reason ? result.bytesChanged : result.bytesRead).toBeLessThan(12 * MIB);
  }
  newest = result.source ?? '';
  expected.set(newest, { vda: await checksum(reference), ...checksums });
  expect(await bitmaps()).toHaveLength(3);
  expect(await qmp('query-block-exports')).toContain('"return":[]');
}

async function expectRestorable(): Promise<void> {
  const listed = await openStore(target()).list(['db']);
  const kept = [...pinned, ...[...expected.keys()].slice(-3)];
  expect(listed.map(({ source }) => source)).toEqual(expect.arrayContaining(kept));
  const path = `${lab().shared}/restored.raw`;
  for (const { source, open } of listed) {
    const backup = await open();
    for (const disk of backup.manifest.disks) {
      const wanted = expected.get(source)?.[disk.target];
      await backup.copyDisk(disk, writeDisk(path, disk.virtualSize));
      expect(await checksum(path), `${source}/${disk.name}`).toBe(wanted);
      await must(['qemu-img', 'compare', '-F', 'raw', `${source}/${disk.name}`, path]);
    }
  }
}

async function moved(): Promise<Reason> {
  [owner, peer] = [peer, owner];
  await startedOn(owner);
  return { compared: /migration/ };
}

async function migrate(): Promise<Reason> {
  await shell(owner, `picket migrate vm:db ${peer}`);
  return moved();
}

/** Runs a backup that `script` interrupts at a step. */
async function interrupt(step: number, script: string): Promise<Reason> {
  const scripts = [...Array.from({ length: step }, (_, index) => writes(index > 0)), script];
  expect((await backUpWith(scripts, '--incremental 100')).ok).not.toBe(true);
  return { compared: /interrupted/ };
}

const EVENTS = {
  migrate,
  async migrateAndBack() {
    await migrate();
    await shell(owner, writes());
    return migrate();
  },
  async migrateWhileHelperHangs() {
    await interrupt(2, `picket migrate vm:db ${peer}`);
    return moved();
  },
  async killHelper() {
    const reason = await interrupt(dice.below(3), 'kill -KILL $HELPER');
    await expectReleased(owner);
    return reason;
  },
  abortJob: () => interrupt(2, 'virsh blockresize db vdc 32M || true; virsh domjobabort db'),
  async restart() {
    await shell(owner, `picket disable --force vm:db; picket enable vm:db ${owner}`);
    await startedOn(owner);
    return { compared: /restarted/ };
  },
  async failOver() {
    // QEMU caches the tables of a qcow2 image, so the crash would lose writes that the model has.
    const flush = 'qemu-io -d /machine/peripheral/virtio-disk2/virtio-backend flush';
    await shell(owner, `virsh qemu-monitor-command db --hmp '${flush}'`);
    await lab().kill(owner);
    await moved();
    await hasRejoined(peer);
    return { compared: /restarted/ };
  },
  async backUpStopped() {
    await shell(owner, `${writes()}; picket disable --force vm:db`);
    const result = await backUpWith([], '--incremental 100');
    expect(result.comparisonReason ?? result.fullReason).toMatch(/stopped|periodic/);
    newest = result.source ?? '';
    expected.set(newest, { vda: await checksum(`${lab().shared}/db.raw`), ...modelChecksums() });
    await shell(owner, `picket enable vm:db ${owner}`);
    await startedOn(owner);
    return { compared: /restarted/ };
  },
  async decay() {
    const image = `${newest}/vdc.qcow2`;
    const good = `${lab().shared}/good.qcow2`;
    await must([
      'sh',
      '-ec',
      `cp -p ${image} ${good}; printf x | dd of=${image} bs=1 seek=60000 conv=notrunc; touch -r ${good} ${image}`,
    ]);
    const damaged = newest;
    await migrate();
    await save({ full: /does not match its checksum/ }, '');
    await must(['sh', '-ec', `cp -p ${good} ${image}; rm -f ${damaged}/damaged`]);
    return undefined;
  },
  async resize() {
    model.vdc = Buffer.concat([model.vdc, Buffer.alloc(MIB)]);
    await shell(owner, `virsh blockresize db vdc ${model.vdc.length}B`);
    return { full: /resized/ };
  },
  async deleteNewest() {
    await rm(newest, { recursive: true });
    expected.delete(newest);
    pinned.delete(newest);
    newest = [...expected.keys()].at(-1) ?? '';
    return { compared: /missing/ };
  },
  restartLibvirt: async () => void (await shell(owner, 'systemctl restart libvirtd')),
  async pin() {
    await writeFile(`${newest}/keep`, '');
    pinned.add(newest);
    return undefined;
  },
  async independentBackup() {
    const before = await bitmaps();
    const { source = '' } = await backUpWith([], '');
    expect(await readFile(`${source}/manifest.json`, 'utf8')).not.toMatch(/"tracking"|"parent"/);
    expect(await bitmaps()).toEqual(before);
    await rm(source, { recursive: true });
    return undefined;
  },
} satisfies Record<string, () => Promise<Reason | undefined>>;

async function runEvents(events: readonly (() => Promise<Reason | undefined>)[]): Promise<void> {
  for (const event of events) {
    const reason = await event();
    if (reason !== undefined) await save(reason);
    await save();
    await expectRestorable();
  }
}

let first = '';

always('every remaining backup is exact after a kill and a migration', async () => {
  await save({ full: /no backup/ });
  first = newest;
  await runEvents([EVENTS.killHelper, migrate]);
});

always('so it is after a restart, damage and the retention', async () => {
  await runEvents([EVENTS.backUpStopped, EVENTS.decay, async () => undefined]);
  expect(existsSync(first)).toBe(false);
  expect(periodic).toBe(0);
});

for (const seed of [SEED + 1, SEED + 2])
  labTest(`so it is after all events in the order of seed ${seed}`, { timeout: 900_000 }, async () => {
    dice = createDice(seed);
    const ranked = Object.values(EVENTS).map((event) => ({ event, rank: dice.below(1_000) }));
    await runEvents(ranked.sort((a, b) => a.rank - b.rank).map(({ event }) => event));
  });

labTest('a failed migration, a snapshot and a block copy cause a comparison', async () => {
  const hook = await lab().inside(peer, '/etc/libvirt/hooks/qemu.d/refuse');
  await writeFile(hook, '#!/bin/sh\ncat >/dev/null; test "$2" != migrate\n', { mode: 0o755 });
  await expect(migrate()).rejects.toThrow();
  await startedOn(owner);
  await save({ compared: /migration/ });
  const others = '--diskspec vda,snapshot=no --diskspec vdc,snapshot=no';
  const snapshot = (name: string): string =>
    `virsh snapshot-create-as db --disk-only --no-metadata ${others} --diskspec vdb,file=${lab().shared}/${name}`;
  const commit = 'virsh blockcommit db vdb --active --pivot';
  // A commit writes through the original node, so its bitmap is complete.
  await shell(owner, `${snapshot('brief')}; ${writes()}; ${commit}`);
  await save();
  await expectRestorable();
  const copy = `virsh blockcopy db vdb ${lab().shared}/copy --transient-job --pivot`;
  await runEvents(
    [snapshot('overlay'), commit, copy].map(
      (command) => () => shell(owner, command).then(() => ({ compared: /another image/ })),
    ),
  );
});
