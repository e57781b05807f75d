/** Exports one point in time of a running guest, with a pull-mode backup job of libvirt. */
import { type Drive, drivesOf } from '#src/admin/storage/managed-guest.ts';
import { fail } from '#src/admin/storage/node.ts';
import { readHandoverNote } from '#src/agents/vm/handover-note.ts';
import { errorMessage, type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { escaped } from '#src/base/xml/attributes.ts';
import { descendants, readTree } from '#src/base/xml/tree.ts';
import { type BackupRecord, bootTime, JOB_SOCKET } from '#src/libvirt/backup-record.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { isXenHost } from '#src/libvirt/host-uri.ts';
import { parseJobInfo } from '#src/libvirt/readings.ts';
import { startTracking } from './bitmaps.ts';
import { definitionFile, firmwareFiles, omittedDisks, writableDisks } from './contents.ts';
import { type Context, capacityOf, reasonOf, run, type Source, virsh } from './context.ts';
import { qmp } from './monitor.ts';
import { type Export, type ExportRequest, RUN_DIRECTORY, runFile } from './protocol.ts';
import { AFTER_THAW_MS, agentResponds, hasJob, startGuard, thaw, writeRecord } from './release.ts';
import { openScratch } from './scratch.ts';
import { divertErrors } from './scratch-errors.ts';

/** AppArmor and SELinux allow QEMU to create a socket only in its own directory below this one. */
const DOMAIN_DIRECTORIES = '/var/lib/libvirt/qemu';
/** The sum of the timeouts of the freeze, the start of the job, and the thaw. */
const STARTING_MS: Millis = 180_000;
const SNAPSHOT_MS: Millis = 86_400_000;

/** The caller must call `release`, even if this fails. */
export async function exportRunning(context: Context, request: ExportRequest): Promise<Source> {
  const { guest, clock, files, paths } = context;
  const { dryRun } = request;
  if (await isXenHost(files)) fail('libvirt cannot back up a running Xen guest. Stop the guest first');
  if (!dryRun) await startGuard(context);
  // This can be slow, so it precedes the queries of the guest, and the record that a migration waits for.
  const scratch = await openScratch(context, request);
  const live = await run(context, virsh(context, 'dumpxml'));
  const domainId =
    readTree(live)?.attributes['id'] ??
    fail(`the guest is not running, although its service is started; see picket why ${guest}`);
  const disks = writableDisks(live);
  const inactive = await run(context, virsh(context, 'dumpxml', '--inactive'));
  const targets = (drives: readonly Drive[]): string =>
    drives
      .map(({ target }) => target)
      .sort()
      .join();
  // A restore requires a definition with exactly the disks of the backup.
  const definition =
    targets(writableDisks(inactive)) === targets(disks)
      ? inactive
      : await run(context, virsh(context, 'dumpxml', '--migratable'));
  const job = parseJobInfo(await run(context, virsh(context, 'domjobinfo')));
  if (job.type !== 'None')
    fail(`libvirt is busy with the guest (${job.operation}). Try again when that job has finished`);
  await refuseFatalExport(context, live);
  const socket = `${DOMAIN_DIRECTORIES}/${await directoryOf(context, domainId)}/${JOB_SOCKET}`;

  async function poll(): Promise<void> {
    const cause = await readTextOrEmpty(files, paths.cancel);
    if (cause !== '')
      fail(request.isSnapshot ? cause : `the backup was canceled because ${cause}. Run it again`);
    await scratch.requireSpace();
  }

  await files.rm(paths.cancel, { force: true });
  await poll();
  const { uuid = '', agent } = parseDomain(live) ?? {};
  const hasAgent = agent === 'connected' && (await agentResponds(context));
  const warnings = [
    ...scratch.warnings,
    ...omittedDisks(disks, live, inactive),
    ...(agent === 'none' || hasAgent
      ? []
      : ['the guest agent does not respond, so the file systems are not frozen']),
  ];

  const flushes: (() => Promise<void>)[] = [];
  async function begin(): Promise<Pick<Export, 'time' | 'consistency' | 'files' | 'tracking'>> {
    const fileOf = (target: string): string => `${scratch.directory}/picket-backup-${uuid}-${target}.scratch`;
    const scratchFiles = disks.map(({ target }) => fileOf(target));
    // A host crash during an earlier start may have left these files.
    for (const file of [...scratchFiles, socket]) await files.rm(file, { force: true });
    await files.writeFile(runFile(guest, 'xml'), jobXml(live, disks, scratchFiles, socket));
    // Both steps of the tracking are outside the freeze.
    const exportChanges = request.tracking && (await startTracking(context, request.tracking));
    const excused = (time: Millis): Millis => bootTime(clock) + time;
    const record: BackupRecord = {
      phase: 'starting',
      excusedUntil: excused(STARTING_MS),
      domainId,
      mayBeFrozen: hasAgent,
      scratchFiles,
    };
    await writeRecord(context, record);
    // picketd writes its note before it reads the record, so at least one side detects the other.
    if (
      (await readHandoverNote({
        runDirectory: RUN_DIRECTORY,
        resource: { name: guest },
        ports: { files },
      })) !== undefined
    )
      fail('the guest is migrating. Run the backup again');

    const freeze = hasAgent ? await context.attempt(virsh(context, 'domfsfreeze')) : undefined;
    if (freeze?.code === -1)
      fail('the guest agent did not freeze the file systems in time. Check its log in the guest');
    const begun = await context.attempt(virsh(context, 'backup-begin', '--backupxml', runFile(guest, 'xml')));
    if (begun.code !== 0) fail(`libvirt cannot begin the backup: ${reasonOf(begun)}`);
    const time = new Date(clock.wall()).toISOString();
    for (const file of scratchFiles) flushes.push(await files.watchWrites(file));
    const firmware = await firmwareFiles(files, live);
    const isFrozen = freeze !== undefined && (await thaw(context)) && freeze.code === 0;
    const afterThaw = hasAgent ? AFTER_THAW_MS : 0;
    await writeRecord(context, {
      ...record,
      phase: 'copying',
      mayBeFrozen: false,
      excusedUntil: excused(request.isSnapshot ? SNAPSHOT_MS : afterThaw),
    });
    await divertErrors(context, fileOf).catch((error: unknown) =>
      warnings.push(
        `a failure of the scratch space would cause I/O errors in the guest: ${errorMessage(error)}`,
      ),
    );
    // QEMU keeps the files open, and the kernel frees them even after a host crash.
    for (const file of scratchFiles) await files.rm(file);
    if (freeze !== undefined && !isFrozen)
      warnings.push(
        `the guest agent did not ${freeze.code === 0 ? 'keep the file systems frozen' : `freeze the file systems: ${reasonOf(freeze)}`}`,
      );
    return {
      time,
      consistency: isFrozen ? 'frozen' : 'crash-consistent',
      files: [definitionFile(definition), ...firmware],
      ...(exportChanges && { tracking: await exportChanges() }),
    };
  }

  const point = dryRun
    ? ({ time: '', consistency: hasAgent ? 'frozen' : 'crash-consistent', files: [] } as const)
    : await begin();
  // The job prevents a resize, so the sizes are read after it has begun.
  const sizes = await Promise.all(
    disks.map(async ({ target }) => ({ target, virtualSize: await capacityOf(context, target) })),
  );
  return {
    export: { ...point, uuid, disks: sizes, warnings },
    socket,
    poll,
    async verify() {
      // QEMU reads zeros instead of a block that the kernel has failed to write back.
      for (const flush of flushes)
        await flush().catch((error: unknown) =>
          fail(`the scratch space has failed: ${errorMessage(error)}. Check its disk with: journalctl -k`),
        );
      await poll();
      if (!(await hasJob(context)))
        fail('the guest has stopped, or another program has aborted the backup job');
    },
  };
}

/** Before 8.2, QEMU can abort when a client disconnects from an export in an I/O thread (nbd_blockdev_client_closed). */
async function refuseFatalExport(context: Context, live: string): Promise<void> {
  const domain = readTree(live);
  if (!(domain && descendants(domain, 'driver').some(({ attributes }) => 'iothread' in attributes))) return;
  const { qemu } = await qmp<{ qemu: { major: number; minor: number } }>(context, 'query-version', {});
  if (qemu.major * 100 + qemu.minor < 802)
    fail(
      `QEMU ${qemu.major}.${qemu.minor} can crash during the backup of a disk with an I/O thread. Remove the iothread attributes with picket guest edit ${context.guest} and restart the guest, or upgrade to QEMU 8.2 or later. If its image was deleted, do not restart it; see "A deleted image" in docs/guests.md`,
    );
}

async function directoryOf({ files }: Context, domainId: string): Promise<string> {
  const found = (await files.list(DOMAIN_DIRECTORIES)).filter((name) =>
    name.startsWith(`domain-${domainId}-`),
  );
  // A host crash leaves the directories of other guests, whose IDs are then reused.
  const sockets = await readTextOrEmpty(files, '/proc/net/unix');
  const inUse = found.find((name) => sockets.includes(`${DOMAIN_DIRECTORIES}/${name}/monitor.sock\n`));
  return inUse ?? found[0] ?? fail(`cannot find the guest's directory in ${DOMAIN_DIRECTORIES}`);
}

function jobXml(
  live: string,
  disks: readonly Drive[],
  scratchFiles: readonly string[],
  socket: string,
): string {
  const elements = drivesOf(live).map(({ target }) => {
    const file = scratchFiles[disks.findIndex((disk) => disk.target === target)];
    return file === undefined
      ? `<disk name="${target}" backup="no"/>`
      : `<disk name="${target}" backup="yes" type="file"><scratch file="${escaped(file)}"/></disk>`;
  });
  return `<domainbackup mode="pull"><server transport="unix" socket="${escaped(socket)}"/><disks>${elements.join('')}</disks></domainbackup>`;
}
