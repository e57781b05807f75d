/**
 * Creates and removes the temporary logical volumes for scratch files. A file system lets all disks of a guest share one
 * volume, and reports its free space even while libvirt is restarting.
 */
import { fail } from '#src/admin/storage/node.ts';
import { createVolume, type LvmHost, lvmReport, withExtentLock } from '#src/admin/storage/tools/lvm.ts';
import { errorMessage, type Millis, pause, readTextOrEmpty } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { backupPaths } from '#src/libvirt/backup-record.ts';
import type { Context } from './context.ts';
import type { SourceFiles, SourcePorts } from './ports.ts';
import { RUN_DIRECTORY } from './protocol.ts';

/** The storage commands ignore these volumes, because they lack the tag of Picket's disks. */
const TAG = 'picket_scratch';
/** The name has the boot ID and the process ID of its helper. The name of a disk cannot contain a plus sign. */
const NAME = /^picket-scratch\+([\da-f]{8})\+(\d+)$/;
const REMOVAL_MS: Millis = 600_000;
const FIRST_PAUSE_MS: Millis = 1_000;
const LAST_PAUSE_MS: Millis = 64_000;
/** Without a journal, discards and initialized inode tables, even a volume of several TiB is ready in seconds. */
const MKFS = [
  ...['mkfs.ext4', '-q', '-F', '-b', '4096', '-m', '0', '-N', '1024'],
  ...['-O', '^has_journal,^resize_inode,sparse_super2', '-E', 'nodiscard,lazy_itable_init=1,num_backup_sb=0'],
];

/** QEMU's user cannot enter Picket's run directory, and libvirt's image directory may be on shared storage. */
const mountPoint = (name: string): string => `/run/${name}`;

export function hasLvm(files: SourceFiles): boolean {
  return USUAL_PATH.split(':').some((directory) => files.exists(`${directory}/lvm`));
}

/**
 * Runs programs for at most `timeout` in total. They do not inherit the guest's lock, which a thaw requires. A program
 * that outlives the timeout or the helper keeps the extent lock, so the removal cannot overtake it.
 */
export function lvmHost({ clock, runProgram }: SourcePorts, timeout: Millis): LvmHost {
  const end = clock.now() + timeout;
  const late = new AbortController();
  async function run(argv: readonly string[]): Promise<string> {
    const program = argv[0] === 'lvm' ? argv[1] : argv[0];
    const cancel = clock.after(Math.max(0, end - clock.now()), () =>
      late.abort(new Error(`${program} timed out. Check the node's disks with: journalctl -k`)),
    );
    const lines: string[] = [];
    const { code, reason } = await runProgram(withExtentLock(argv), {
      signal: late.signal,
      onLine: (line) => lines.push(line),
    }).finally(cancel);
    return code === 0 ? lines.join('\n') : fail(`${program} failed: ${reason}`);
  }
  // A report would otherwise wait for the locks of shared volume groups.
  return { name: 'this node', run, runIfInstalled: (report) => run([...report, '--nolocking']) };
}

/** Returns the directory on which the volume is mounted. After a failure, the volume remains until this process exits. */
export async function createScratchVolume(
  { files, guest }: Context,
  host: LvmHost,
  group: string,
  size: number,
): Promise<string> {
  const name = `picket-scratch+${await bootId(files)}+${process.pid}`;
  const [device, directory] = [`/dev/${group}/${name}`, mountPoint(name)];
  const label = files.exists('/sys/fs/selinux/enforce')
    ? ',rootcontext=system_u:object_r:virt_image_t:s0'
    : '';
  const options = `X-mount.mkdir,nodev,nosuid,noexec,noinit_itable${label}`;
  await createVolume(host, group, name, size, [TAG]);
  await host.run([...MKFS, device]);
  await host.run(['mount', '-t', 'ext4', '-o', options, device, directory]);
  const qemu = (await readTextOrEmpty(files, `/run/libvirt/qemu/${guest}.pid`)).trim();
  if (!files.exists(`/proc/${qemu}/root${directory}/lost+found`))
    fail('the mounted volume is not visible to QEMU. Run the backup without a private mount namespace');
  return directory;
}

/** Retries, because QEMU flushes and closes its scratch files after libvirt has reported the end of the job. Never rejects. */
export async function removeUnusedScratch(ports: SourcePorts): Promise<void> {
  if (!hasLvm(ports.files)) return;
  const host = lvmHost(ports, REMOVAL_MS);
  for (
    let delay = FIRST_PAUSE_MS;
    (await removeVolumes(ports.files, host)).length > 0 && delay <= LAST_PAUSE_MS;
    delay *= 2
  )
    await pause(ports.clock, delay);
}

/** Removes the volumes whose helpers have exited, and returns a warning for each failure. Never rejects. */
export async function removeVolumes(files: SourceFiles, host: LvmHost): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const { group, name } of await unusedVolumes(files, host).catch(() => [])) {
    const id = `${group}/${name}`;
    // After a crash, nothing is mounted. While QEMU uses the volume, these commands and lvremove fail.
    for (const program of ['umount', 'rmdir']) await host.run([program, mountPoint(name)]).catch(() => {});
    // Discarding a large volume would lock its group for a long time.
    await host
      .run(['lvm', 'lvremove', '--yes', '--config', 'devices/issue_discards=0', id])
      .catch((error) => {
        // The guard of the previous backup may have removed the volume first.
        if (!errorMessage(error).includes('Failed to find logical volume'))
          warnings.push(`cannot remove the old scratch volume ${id}: ${errorMessage(error)}`);
      });
  }
  return warnings;
}

async function unusedVolumes(
  files: SourceFiles,
  host: LvmHost,
): Promise<readonly { readonly group: string; readonly name: string }[]> {
  const hostName = String(await files.readFile('/proc/sys/kernel/hostname')).trim();
  const currentBoot = await bootId(files);
  const unused = [];
  for (const row of await lvmReport(host, 'lv', ['vg_name', 'lv_name', 'lv_tags', 'lv_host'])) {
    const [, boot, pid = ''] = NAME.exec(row.lv_name) ?? [];
    // LVM may also list the groups of other hosts, on a SAN or within a guest's disk.
    if (boot === undefined || row.lv_tags !== TAG || row.lv_host !== hostName) continue;
    if (boot !== currentBoot || !(await holdsGuestLock(files, pid)))
      unused.push({ group: row.vg_name, name: row.lv_name });
  }
  return unused;
}

/** Node.js closes the lock some time before it exits, so the guard may still find the process of its helper. */
async function holdsGuestLock(files: SourceFiles, pid: string): Promise<boolean> {
  const { directory } = backupPaths(RUN_DIRECTORY, '');
  for (const descriptor of await files.list(`/proc/${pid}/fd`).catch(() => [])) {
    const path = await files.realpath(`/proc/${pid}/fd/${descriptor}`).catch(() => '');
    if (path.startsWith(`${directory}/`) && path.endsWith('.lock')) return true;
  }
  return false;
}

async function bootId(files: SourceFiles): Promise<string> {
  return String(await files.readFile('/proc/sys/kernel/random/boot_id')).slice(0, 8);
}
