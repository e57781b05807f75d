/**
 * Keeps the errors of the scratch space away from the guest. QEMU passes a failed copy on to the guest's write, and
 * libvirt cannot select `on-cbw-error=break-snapshot`. Only ENOSPC pauses the guest instead, after which picketd ends the
 * backup and QEMU repeats the write.
 *
 * A quorum node therefore turns every error of a scratch file into ENOSPC. Its second child always fails with that
 * error, and the last child wins a tied vote. No error is hidden from the backup.
 */
import { constants } from 'node:os';
import { MIB } from '#src/admin/storage/values.ts';
import { type Context, run, virsh } from './context.ts';
import { blockNodes, diskNodes, qmp, scratchNodes } from './monitor.ts';
import { scratchSize } from './scratch.ts';

const PREFIX = 'picket-scratch-';
/** ext4 limits a file to less than 16 TiB. */
const LONGEST_FILE = 15 * MIB * MIB;

/** The files must still have their names. */
export async function divertErrors(context: Context, fileOf: (target: string) => string): Promise<void> {
  const live = await run(context, virsh(context, 'dumpxml'));
  const scratchOf = await scratchNodes(context);
  for (const { target, node, size } of diskNodes(live, await blockNodes(context))) {
    // QEMU reads zeros beyond the length that a node had when it was opened, so the file gets its final length first.
    const length = Math.min(scratchSize(size), LONGEST_FILE);
    await context.files.truncate(fileOf(target), length);
    const failing = {
      driver: 'blkdebug',
      'inject-error': [{ event: 'none', errno: constants.errno.ENOSPC }],
      image: { driver: 'null-co', size: length },
    };
    await qmp(context, 'blockdev-add', {
      'node-name': PREFIX + target,
      driver: 'quorum',
      'vote-threshold': 1,
      'read-pattern': 'fifo',
      children: [{ driver: 'file', filename: fileOf(target), locking: 'off' }, failing],
    });
    await qmp(context, 'blockdev-reopen', {
      options: [{ 'node-name': scratchOf(target), driver: 'qcow2', file: PREFIX + target, backing: node }],
    });
  }
}

/** libvirt removes only its own nodes with the job. */
export async function removeDiversions(context: Context): Promise<void> {
  for (const { 'node-name': name } of await blockNodes(context))
    if (name.startsWith(PREFIX)) await qmp(context, 'blockdev-del', { 'node-name': name });
}
