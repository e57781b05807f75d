/** Detects that a guest's QEMU has stopped executing, while the kernel may still be freeing its memory. */
import { type Files, type ProcessId, readText, readTextOrEmpty } from '#src/base/ports.ts';
import { parseRecord } from '../process-record.ts';

type Proc = Pick<Files, 'read' | 'list'>;

/**
 * The kernel sets this flag in do_exit before it releases the memory. The thread never returns to user mode. I/O that it
 * has already submitted can still complete.
 */
const PF_EXITING = 0x4;
/** Field numbers in /proc/PID/stat; see proc(5). */
const [FLAGS, THREADS] = [9, 20];

/** The process that libvirt has recorded for a running guest of qemu:///system. Never rejects. */
export async function qemuOf(files: Proc, name: string): Promise<ProcessId | undefined> {
  const pid = Number(await readTextOrEmpty(files, `/run/libvirt/qemu/${name}.pid`));
  return pid > 0 ? parseRecord(await readTextOrEmpty(files, `/proc/${pid}/stat`)) : undefined;
}

/** Whether every thread of the process is exiting or gone. False if that cannot be determined. Never rejects. */
export function isExiting(files: Proc, process: ProcessId): Promise<boolean> {
  return checkThreads(files, process).catch(() => false);
}

async function checkThreads(files: Proc, { pid, startTicks }: ProcessId): Promise<boolean> {
  const main = await readText(files, `/proc/${pid}/stat`);
  if (main === undefined) return true;
  const found = parseRecord(main);
  if (found === undefined) return false;
  if (found.startTicks !== startTicks) return true;
  if (!hasExitFlag(main)) return false;
  // QEMU's main thread exits only together with the process, so the kernel allows no new thread from now on.
  const threads = await files.list(`/proc/${pid}/task`);
  const stats = await Promise.all(threads.map((id) => readText(files, `/proc/${pid}/task/${id}/stat`)));
  // The listing can skip a thread while others disappear, so the count must match.
  return stats.filter((stat) => stat !== undefined && hasExitFlag(stat)).length === field(main, THREADS);
}

function hasExitFlag(stat: string): boolean {
  return (field(stat, FLAGS) & PF_EXITING) !== 0;
}

/** The name in field 2 may contain spaces and parentheses. */
function field(stat: string, number: number): number {
  return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[number - 3]);
}
