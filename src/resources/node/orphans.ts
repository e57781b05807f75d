/** Terminates the processes left by an earlier daemon's operations, before any service is probed. */
import {
  type Files,
  type Host,
  type Millis,
  type ProcessId,
  pause,
  readTextOrEmpty,
} from '#src/base/ports.ts';
import type { NotedOperation } from './journal-format.ts';
import { MARK } from './process-marks.ts';

const TERM_WAIT_MS = 3_000;
const KILL_WAIT_MS = 5_000;
const POLL_MS = 50;

export type OrphanDeps = Pick<Host, 'clock' | 'commands' | 'files' | 'log'>;

/**
 * Sends SIGTERM, then SIGKILL, to every process group that is recorded for an operation or has its mark. Resolves
 * within about 8 s with the ids of the operations that still have processes. Never rejects.
 */
export async function terminateOrphans(
  deps: OrphanDeps,
  operations: readonly NotedOperation[],
): Promise<ReadonlySet<string>> {
  if (operations.length === 0) return new Set();
  let left = await findOrphans(deps, operations);
  for (const [signal, wait] of [
    ['SIGTERM', TERM_WAIT_MS],
    ['SIGKILL', KILL_WAIT_MS],
  ] as const) {
    if (left.length === 0) break;
    deps.log.warn(
      { groups: left.map(({ group }) => group.pid), signal },
      'terminating processes left by an earlier daemon',
    );
    left = await endAll(deps, operations, left, signal, wait);
  }
  return new Set(left.map(({ operation }) => operation));
}

interface Orphan {
  readonly operation: string;
  readonly group: ProcessId;
}

async function endAll(
  deps: OrphanDeps,
  operations: readonly NotedOperation[],
  orphans: readonly Orphan[],
  signal: 'SIGTERM' | 'SIGKILL',
  within: Millis,
): Promise<readonly Orphan[]> {
  const end = deps.clock.now() + within;
  let left = orphans;
  for (;;) {
    for (const { group } of left) deps.commands.signalGroup(group, signal);
    await allGone(deps, left, end);
    // A process may have started another one in a new group during the wait.
    left = await findOrphans(deps, operations);
    if (left.length === 0 || deps.clock.now() >= end) return left;
  }
}

async function allGone(deps: OrphanDeps, orphans: readonly Orphan[], end: Millis): Promise<void> {
  do {
    await pause(deps.clock, POLL_MS);
    if (!orphans.some(({ group }) => deps.commands.groupAlive(group))) return;
  } while (deps.clock.now() < end);
}

async function findOrphans(
  deps: OrphanDeps,
  operations: readonly NotedOperation[],
): Promise<readonly Orphan[]> {
  const noted = operations.flatMap(({ id, groups }) => groups.map((group) => ({ operation: id, group })));
  const marked = await findMarked(deps.files, new Set(operations.map(({ id }) => id)));
  const known = new Map([...noted, ...marked].map((orphan) => [orphan.group.pid, orphan]));
  return [...known.values()].filter(({ group }) => deps.commands.groupAlive(group));
}

/** Searches /proc/PID/environ of every process that this daemon may read. See proc(5). */
async function findMarked(files: Files, marks: ReadonlySet<string>): Promise<readonly Orphan[]> {
  const names = await files.list('/proc').catch(() => []);
  const found = await Promise.all(
    names
      .filter((name) => /^\d+$/.test(name))
      .map(async (pid): Promise<Orphan | undefined> => {
        const environment = await readTextOrEmpty(files, `/proc/${pid}/environ`);
        const mark = environment.split('\0').find((entry) => entry.startsWith(`${MARK}=`));
        const operation = mark?.slice(MARK.length + 1);
        if (operation === undefined || !marks.has(operation)) return undefined;
        const group = Number(statFields(await readTextOrEmpty(files, `/proc/${pid}/stat`))[2]);
        if (!(group > 1)) return undefined;
        const leader = statFields(await readTextOrEmpty(files, `/proc/${group}/stat`));
        return { operation, group: { pid: group, startTicks: Number(leader[19] ?? 0) } };
      }),
  );
  return found.filter((orphan) => orphan !== undefined);
}

/** Returns the fields of /proc/PID/stat, starting with field 3. */
function statFields(text: string): readonly string[] {
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}
