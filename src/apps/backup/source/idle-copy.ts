/** Finds a way to read the disk of a stopped guest without promoting, activating or locking anything. */
import { readFile, realpath, stat, writeFile } from 'node:fs/promises';
import { parseStatusText } from '#src/agents/drbd/status-text.ts';
import { fail } from '#src/apps/storage/node.ts';
import { copyProblem, hostOf, isUpToDate } from '#src/apps/storage/tools/drbd.ts';
import { parseDefinitions } from '#src/preflight/drbd/definitions.ts';
import { type Context, run } from './context.ts';
import type { ExportRequest } from './protocol.ts';

type Runner = Pick<Context, 'attempt'>;

export interface IdleCopy {
  /** QEMU's options for a block node with the content of the device or file. */
  readonly node: object;
  /** Returns a text that differs after the copy has changed. Throws if the copy is not current. */
  version(): Promise<string>;
}

const SECTOR = 512;
/** The writers of a device bypass this host's page cache. */
const DIRECT = { cache: { direct: true } };
const device = (filename: string): object => ({ driver: 'host_device', filename, locking: 'off', ...DIRECT });

/** `descriptor` is the path for a temporary file. */
export async function findIdleCopy(
  runner: Runner,
  host: ExportRequest['node'],
  source: string,
  descriptor: string,
): Promise<IdleCopy> {
  const path = await realpath(source).catch(() => undefined);
  if (path === undefined) return inactiveVolume(runner, source, descriptor);
  const minor = /^\/dev\/drbd(\d+)$/.exec(path)?.[1];
  if (minor !== undefined)
    return drbdCopy(
      runner,
      host,
      Number(minor),
      SECTOR * Number(await readFile(`/sys/block/drbd${minor}/size`, 'utf8')),
    );
  if ((await stat(path)).isBlockDevice()) return { node: device(path), version: async () => '' };
  return {
    node: { driver: 'file', filename: source, locking: 'off' },
    async version() {
      const { ino, size, mtimeNs } = await stat(source, { bigint: true });
      return `${ino} ${size} ${mtimeNs}`;
    },
  };
}

/** A Secondary cannot be opened, so this reads the backing disk, whose data precedes any internal metadata. */
export async function drbdCopy(
  runner: Runner,
  host: ExportRequest['node'],
  minor: number,
  size: number,
): Promise<IdleCopy> {
  const [found] = (parseDefinitions(await run(runner, ['drbdadm', 'dump-xml'])) ?? []).flatMap((definition) =>
    (hostOf(definition, host)?.volumes ?? [])
      .filter((one) => one.minor === minor)
      .map(({ disk }) => ({ name: definition.name, disk })),
  );
  const { name, disk } =
    found ?? fail(`no DRBD resource of this node has the device /dev/drbd${minor}; see drbdadm dump`);
  return {
    node: { driver: 'raw', size, file: device(disk) },
    async version() {
      const status = parseStatusText(await run(runner, ['drbdsetup', 'status']))?.find(
        (one) => one.name === name,
      );
      if (!isUpToDate(status))
        fail(`the copy of DRBD ${name} is ${copyProblem(status)}. Try again when it is UpToDate`);
      // The counter includes replicated writes and resyncs, but not metadata.
      return (
        (await run(runner, ['drbdsetup', 'status', name, '--statistics'])).match(/\bwritten:\d+/g)?.join() ??
        ''
      );
    },
  };
}

/**
 * Activating a shared volume takes a lock that would prevent the guest's start on another node. QEMU reads its extents
 * from the physical volumes instead, through a VMDK descriptor, which is a plain list of extents.
 */
export async function inactiveVolume(runner: Runner, source: string, descriptor: string): Promise<IdleCopy> {
  const version = (): Promise<string> => extentsOf(runner, source);
  await writeFile(
    descriptor,
    `version=1\nCID=fffffffe\nparentCID=ffffffff\ncreateType="monolithicFlat"\n${await version()}`,
  );
  const file = { driver: 'file', filename: descriptor, cache: { direct: false } };
  return { node: { driver: 'vmdk', ...DIRECT, file }, version };
}

async function extentsOf({ attempt }: Runner, source: string): Promise<string> {
  const fields =
    'lv_path,lv_dm_path,segtype,pv_name,seg_start,pe_start,vg_extent_size,pvseg_start,pvseg_size,lv_size';
  const format = ['--noheadings', '--units', 's', '--nosuffix', '--separator', '|'];
  const { stdout } = await attempt(['lvm', 'pvs', '--segments', ...format, '-o', fields]);
  const segments = stdout
    .split('\n')
    .map((line) => line.trim().split('|'))
    .filter((row) => row.slice(0, 2).includes(source))
    .map(([, , type, disk, ...numbers]) => {
      const [start = 0, first = 0, extent = 0, index = 0, count = 0, total = 0] = numbers.map(Number);
      return { type, disk, start, offset: first + index * extent, sectors: count * extent, total };
    })
    .sort((a, b) => a.start - b.start);
  const isComplete = segments.reduce((sum, { sectors }) => sum + sectors, 0) === segments[0]?.total;
  if (!isComplete || segments.some(({ type, disk }) => type !== 'linear' || disk?.startsWith('/') !== true))
    fail(`${source} is not accessible while the guest is stopped. Start the guest, and run the backup again`);
  return segments.map(({ sectors, disk, offset }) => `RW ${sectors} FLAT "${disk}" ${offset}\n`).join('');
}
