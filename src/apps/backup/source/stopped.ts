/** Exports the disks of a stopped guest. Nothing here can block its start, so a start invalidates the backup instead. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { candidateFiles } from '#src/agents/vm/definition-files.ts';
import { driverOf } from '#src/agents/vm/driver.ts';
import { livingQemu } from '#src/agents/vm/qemu-process.ts';
import type { Drive } from '#src/apps/storage/managed-guest.ts';
import { fail } from '#src/apps/storage/node.ts';
import { find } from '#src/config/xml/tree.ts';
import { createFiles } from '#src/host/files.ts';
import { pause, readTextOrEmpty } from '#src/host/ports.ts';
import { whenEnded } from '#src/host/shell.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { definitionFile, firmwareFiles, omittedDisks, writableDisks } from './contents.ts';
import { type Context, ENVIRONMENT, run, type Source } from './context.ts';
import { findIdleCopy } from './idle-copy.ts';
import { type ExportRequest, runFile, type StoppedGuest } from './protocol.ts';

const files = createFiles();

/** The export ends when `over` is aborted or this process exits. */
export async function exportStopped(
  context: Context,
  request: ExportRequest,
  stopped: StoppedGuest,
  over: AbortSignal,
): Promise<Source> {
  const { guest, clock } = context;
  const definition = await definitionOf(request, stopped);
  const drives = writableDisks(definition);
  const copies = await Promise.all(
    drives.map(async (drive) => {
      const { target, element } = drive;
      const copy = await findIdleCopy(
        context,
        request.node,
        await pathOf(context, drive),
        runFile(guest, `${target}.vmdk`),
      );
      // The format is never probed, because the guest controls the content of a raw disk.
      const driver = find(element, 'driver')[0]?.attributes['type'] ?? 'raw';
      return {
        target,
        version: copy.version,
        node: { driver, 'read-only': true, 'force-share': true, file: copy.node },
      };
    }),
  );

  async function version(): Promise<string> {
    if ((await livingQemu(files, guest)) !== undefined)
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
  if (!request.dryRun) await serve(context, socket, copies, over);
  return {
    export: {
      uuid: parseDomain(definition)?.uuid ?? '',
      time,
      consistency: 'stopped',
      files: [definitionFile(definition), ...(await firmwareFiles(definition, stopped.firmware))],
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

/** A start prefers the guest's own file to the cluster's definition. */
async function definitionOf(
  { guest, attributes }: ExportRequest,
  { definition }: StoppedGuest,
): Promise<string> {
  const paths = candidateFiles(guest, attributes, driverOf(QEMU_URI), true);
  const texts = await Promise.all(paths.map((path) => readTextOrEmpty(files, path)));
  return (
    [...texts, definition].find((text) => parseDomain(text) !== undefined) ??
    fail('the cluster has no libvirt definition of the guest. Start the guest once, and run the backup again')
  );
}

async function pathOf(context: Context, { kind, source, target, element }: Drive): Promise<string> {
  if (kind === 'network' || find(element, 'source', 'slices').length > 0)
    fail(
      `disk ${target} is not accessible while the guest is stopped. Start the guest, and run the backup again`,
    );
  if (kind !== 'volume') return source;
  const [pool = '', ...volume] = source.split('/');
  return (await run(context, ['virsh', 'vol-path', '--pool', pool, '--vol', volume.join('/')])).trim();
}

async function serve(
  { guest, clock }: Context,
  socket: string,
  copies: readonly { readonly target: string; readonly node: object }[],
  over: AbortSignal,
): Promise<void> {
  const pidFile = runFile(guest, 'pid');
  await rm(pidFile, { force: true });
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
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...server, ...options], {
    env: ENVIRONMENT,
    signal: over,
  });
  let failure: string | undefined;
  whenEnded(child, ({ message }) => {
    failure ??= message;
  });
  // The file is written when all exports are ready.
  while (!existsSync(pidFile)) {
    if (failure !== undefined) fail(`cannot read the disks: ${failure}`);
    await pause(clock, 20);
  }
}
