/** Aborts the backup job and thaws the guest. It works from the record alone, so it also follows a killed helper. */

import { fail } from '#src/admin/storage/node.ts';
import { backoff } from '#src/base/backoff.ts';
import { errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { commandFile } from '#src/host/installation.ts';
import { type BackupRecord, bootTime, JOB_SOCKET, readBackupRecord } from '#src/libvirt/backup-record.ts';
import { type Context, lockGuest, reasonOf, run, virsh } from './context.ts';
import { removeDiversions } from './scratch-errors.ts';
import { removeUnusedScratch } from './scratch-volume.ts';

/** A check that began during the freeze may report its failure this much later. */
export const AFTER_THAW_MS: Millis = 30_000;
const FIRST_PAUSE_MS: Millis = 50;
const LONGEST_PAUSE_MS: Millis = 5_000;
/** A paused guest cannot be thawed until it is resumed. */
const GUARD_MS: Millis = 86_400_000;

export async function writeRecord({ files, paths }: Context, record: BackupRecord): Promise<void> {
  await files.writeFile(`${paths.record}.new`, JSON.stringify(record));
  await files.rename(`${paths.record}.new`, paths.record);
}

/**
 * Starts the process that releases the guest as soon as this one has exited. As a unit of its own, it survives the end
 * of the SSH session or the service that runs the backup, and it is restarted if it is killed too.
 */
export async function startGuard(context: Context): Promise<void> {
  const [file, args] = [commandFile('picket'), ['backup-helper', `--release=${context.guest}`]];
  if (context.files.exists('/run/systemd/system')) {
    const unit = ['--quiet', '--collect', '--description=Release a guest after a Picket backup'];
    const restart = [
      '--property=Restart=on-abnormal',
      '--property=RestartForceExitStatus=SIGTERM SIGINT SIGHUP',
    ];
    // systemd expands variables in arguments.
    await run(context, [
      'systemd-run',
      ...unit,
      ...restart,
      file,
      ...args.map((one) => one.replaceAll('$', '$$$$')),
    ]);
    return;
  }
  await context.startDetached(file, args);
}

/** `picket backup-helper --release`. */
export async function guard(guest: string, lock: typeof lockGuest = lockGuest): Promise<void> {
  const context = (await lock(guest)) ?? fail(`cannot lock the backup of ${guest}`);
  await release(context, GUARD_MS);
  // The next backup of the guest must not wait for LVM.
  await context.unlock();
  await removeUnusedScratch(context);
}

export async function hasJob(context: Context): Promise<boolean> {
  const job = await context.attempt(virsh(context, 'backup-dumpxml'));
  if (job.code !== 0 && !/no domain backup job|domain is not running|failed to get domain/.test(job.stderr))
    fail(`cannot query the backup job: ${reasonOf(job)}`);
  return job.stdout.includes(JOB_SOCKET);
}

/** A frozen agent refuses this query. Unlike `qemu-agent-command`, it does not taint the guest. */
export async function agentResponds(context: Context): Promise<boolean> {
  return (await context.attempt(virsh(context, 'domtime'))).code === 0;
}

/** Returns whether the file systems were frozen until now. Windows thaws them after 10 s, and then reports an error. */
export async function thaw(context: Context): Promise<boolean> {
  const exit = await context.attempt(virsh(context, 'domfsthaw'));
  if (exit.code !== 0 && !(await agentResponds(context))) fail(`cannot thaw the guest: ${reasonOf(exit)}`);
  return /Thawed [1-9]/.test(exit.stdout);
}

/** Retries for `timeout`, because libvirt may be restarting. */
export async function release(context: Context, timeout: Millis): Promise<void> {
  const { clock, files, paths, guest } = context;
  const record = await readBackupRecord(files, paths);
  if (record === undefined || record.phase === 'over') return;
  const end = clock.now() + timeout;
  for (let attempt = 0; ; attempt++) {
    try {
      await releaseOnce(context, record);
      break;
    } catch (error) {
      if (clock.now() >= end)
        fail(
          `${errorMessage(error)}. To release the guest manually, run on its node: virsh domjobabort ${guest}; virsh domfsthaw ${guest}`,
        );
      await pause(clock, backoff(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, attempt));
    }
  }
  const latest = bootTime(clock) + AFTER_THAW_MS;
  const excusedUntil = record.mayBeFrozen ? latest : Math.min(latest, record.excusedUntil);
  await writeRecord(context, { ...record, phase: 'over', mayBeFrozen: false, excusedUntil });
}

async function releaseOnce(
  context: Context,
  { domainId, mayBeFrozen, scratchFiles }: BackupRecord,
): Promise<void> {
  const id = await context.attempt(virsh(context, 'domid'));
  if (id.code !== 0 && !id.stderr.includes('failed to get domain'))
    fail(`cannot query the guest: ${reasonOf(id)}`);
  const isSameInstance = id.stdout.trim() === domainId;
  if (isSameInstance && (await hasJob(context))) await context.attempt(virsh(context, 'domjobabort'));
  for (const file of scratchFiles) await context.files.rm(file, { force: true });
  if (!isSameInstance) return;
  if (mayBeFrozen) await thaw(context);
  if (await hasJob(context)) fail('libvirt has not aborted the backup job');
  await removeDiversions(context);
}
