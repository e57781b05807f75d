/**
 * The power switch of a demo node, which finds and kills all of the node's processes.
 *
 * A demo node is a directory. A process belongs to the node if its standard output or standard error is a file in that
 * directory, as is the case for the daemon and for every service that it launches. The descendants of such a process
 * and the members of its process group or session also belong to the node. This requires /proc, and only the
 * permissions of the user who started the node.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { type Clock, pause } from '#src/base/ports.ts';

/** The name prefix of every demo directory. No other directory is ever removed. */
export const DIRECTORY_PREFIX = 'picket-demo-';

interface Row {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
}

/** Reads /proc/PID/stat. Returns undefined if the process has exited or is a zombie. */
function readRow(pid: number): Row | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const [state, parent, group, session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (state === 'Z' || state === 'X') return undefined;
    return { pid, parent: Number(parent), group: Number(group), session: Number(session) };
  } catch {
    return undefined;
  }
}

function marked(pid: number, directory: string): boolean {
  return ['fd/1', 'fd/2'].some((name) => {
    try {
      return `${readlinkSync(`/proc/${pid}/${name}`)}/`.startsWith(`${directory}/`);
    } catch {
      return false; // The process has exited or belongs to another user.
    }
  });
}

/** The IDs of all processes on the node, except the caller and init. */
export function processesOf(directory: string): readonly number[] {
  const rows = readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 1 && pid !== process.pid)
    .map(readRow)
    .filter((row) => row !== undefined);
  const found = new Set(rows.filter((row) => marked(row.pid, directory)).map((row) => row.pid));
  for (let before = -1; before !== found.size;) {
    before = found.size;
    const members = rows.filter((row) => found.has(row.pid));
    // Only groups and sessions led by a member are included, because a shell may share ours with unrelated processes.
    const groups = new Set(members.filter((row) => found.has(row.group)).map((row) => row.group));
    const sessions = new Set(members.filter((row) => found.has(row.session)).map((row) => row.session));
    for (const row of rows) {
      if (groups.has(row.group) || sessions.has(row.session) || found.has(row.parent)) found.add(row.pid);
    }
  }
  return [...found];
}

/**
 * Kills all processes on the node and resolves when they are gone. Rejects with the remaining IDs after `deadline` ms.
 * Two consecutive scans must find nothing, because a process that is killed during a fork leaves a child behind.
 */
export async function cutPower(directory: string, clock: Clock, deadline = 5_000): Promise<void> {
  const end = clock.now() + deadline;
  for (let clean = 0; clean < 2;) {
    const left = processesOf(directory);
    clean = left.length === 0 ? clean + 1 : 0;
    for (const pid of left) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // The process has already exited.
      }
    }
    if (clean < 2 && clock.now() > end) throw new Error(`still running after SIGKILL: ${left.join(', ')}`);
    if (clean === 0) await pause(clock, 2);
  }
}
