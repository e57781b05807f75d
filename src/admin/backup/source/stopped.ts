/** Exports the disks of a stopped guest. Nothing here can block its start, so a start invalidates the backup instead. */
import type { Drive } from '#src/admin/storage/managed-guest.ts';
import { fail } from '#src/admin/storage/node.ts';
import { isWithin, readMounts } from '#src/agents/mapped/mount-table.ts';
import { livingQemu } from '#src/agents/vm/qemu-process.ts';
import { errorMessage, pause } from '#src/base/ports.ts';
import { find } from '#src/base/xml/tree.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { definitionFile, firmwareFiles, firmwareOf, omittedDisks, writableDisks } from './contents.ts';
import { type Context, run, type Source } from './context.ts';
import { findIdleCopy, inaccessible } from './idle-copy.ts';
import { runFile, type StoppedGuest } from './protocol.ts';

/** The export ends when `over` is aborted or this process exits. */
export async function exportStopped(
  context: Context,
  { definition, firmware, mountPoints }: StoppedGuest,
  dryRun: boolean,
  over: AbortSignal,
): Promise<Source> {
  const { guest, clock, files } = context;
  const drives = writableDisks(definition);
  const paths = await Promise.all(drives.map((drive) => pathOf(context, drive)));
  await requireMounted(context, mountPoints, [...paths, ...firmwareOf(definition)]);
  const copies = await Promise.all(
    drives.map(async ({ target, element }, index) => {
      const { node: file, version } = await findIdleCopy(
        context,
        paths[index] ?? '',
        runFile(guest, `${target}.vmdk`),
      );
      // The format is never probed, because the guest controls the content of a raw disk.
      const { type: driver = 'raw', cache = '' } = find(element, 'driver')[0]?.attributes ?? {};
      // GFS2 would have to drop all cached pages before another node can start the guest.
      const direct = ['none', 'directsync'].includes(cache);
      return {
        target,
        version,
        node: { driver, 'read-only': true, 'force-share': true, cache: { direct }, file },
      };
    }),
  );

  async function version(): Promise<string> {
    if ((await livingQemu({ files, clock }, guest)) !== undefined)
      fail(`the guest is running, although its service was stopped; see picket why ${guest}`);
    return (await Promise.all(copies.map((copy) => copy.version()))).join();
  }

  const before = await version();
  const time = new Date(clock.wall()).toISOString();
  const disks = await Promise.all(
    copies.map(async ({ target, node }) => {
      const info = await run(context, [
        'qemu-img',
        'info',
        '-U',
        '--output=json',
        `json:${JSON.stringify(node)}`,
      ]);
      return { target, virtualSize: Number(JSON.parse(info)['virtual-size']) };
    }),
  );
  const socket = runFile(guest, 'qemu');
  if (!dryRun) await serve(context, socket, copies, over);
  return {
    export: {
      uuid: parseDomain(definition)?.uuid ?? '',
      time,
      consistency: 'stopped',
      files: [definitionFile(definition), ...(await firmwareFiles(files, definition, firmware))],
      disks,
      warnings: omittedDisks(drives, definition),
    },
    socket,
    poll: async () => {},
    async verify() {
      if ((await version()) !== before)
        fail('a disk of the stopped guest changed during the backup. Run it again');
    },
  };
}

/** The directory below a missing mount may hold old files with the same names. */
async function requireMounted(
  { files }: Context,
  mountPoints: readonly string[],
  paths: readonly string[],
): Promise<void> {
  const resolved = (path: string): Promise<string> => files.realpath(path).catch(() => path);
  const mounts = await readMounts(files);
  for (const point of mountPoints) {
    const directory = await resolved(point);
    if (mounts.some(({ path }) => path === directory)) continue;
    for (const path of paths)
      if (isWithin(point, path) || isWithin(directory, await resolved(path))) inaccessible(path);
  }
}

async function pathOf(context: Context, { kind, source, target, element }: Drive): Promise<string> {
  if (kind === 'network' || find(element, 'source', 'slices').length > 0) inaccessible(`disk ${target}`);
  if (kind !== 'volume') return source;
  const [pool = '', ...volume] = source.split('/');
  return (await run(context, ['virsh', 'vol-path', '--pool', pool, '--vol', volume.join('/')])).trim();
}

async function serve(
  { guest, clock, files, runProgram }: Context,
  socket: string,
  copies: readonly { readonly target: string; readonly node: object }[],
  over: AbortSignal,
): Promise<void> {
  const pidFile = runFile(guest, 'pid');
  await files.rm(pidFile, { force: true });
  const options = copies.flatMap(({ target, node }) => [
    ...['--blockdev', JSON.stringify({ ...node, 'node-name': target })],
    ...['--export', `type=nbd,id=${target}-export,node-name=${target}`],
  ]);
  const server = [
    'qemu-storage-daemon',
    '--pidfile',
    pidFile,
    '--nbd-server',
    `addr.type=unix,addr.path=${socket}`,
  ];
  let failure: string | undefined;
  void runProgram([...server, ...options], { signal: over })
    .then(({ reason }) => reason, errorMessage)
    .then((reason) => {
      failure = reason;
    });
  // The file is written when all exports are ready.
  while (!files.exists(pidFile)) {
    if (failure !== undefined) fail(`cannot read the disks: ${failure}`);
    await pause(clock, 20);
  }
}
