/**
 * Keeps command output files small for as long as any process has them open.
 *
 * A service started by an init script often inherits the script's output for its whole life. That output must not fill
 * the memory, and limiting it must not harm the service. A pipe that closes with the script or this daemon would kill
 * the service with SIGPIPE, and RLIMIT_FSIZE would also apply to its database. The service therefore keeps writing to a
 * file that is truncated periodically. The first scan of open files also finds those left by an earlier daemon.
 */
import { closeSync, constants, fstatSync, ftruncateSync, openSync, statSync } from 'node:fs';
import { readdir, readlink } from 'node:fs/promises';
import { setImmediate as turn } from 'node:timers/promises';
import { type Millis, OUTPUT_LIMIT } from '#src/base/ports.ts';
import { pids } from '#src/host/process-table.ts';

/** An open, unlinked file. `name` is its former name. */
export interface OutputFile {
  readonly fd: number;
  readonly name: string;
}

export interface OutputKeeper {
  /** Registers a file that is open but has no writer yet. */
  reserve(file: OutputFile): void;
  /** Adds a file when its command starts. */
  add(file: OutputFile): void;
  /** Marks the file's command as finished. The file is closed once no other process has it open. */
  release(file: OutputFile): void;
  /** Closes a file that no other process can have open. */
  discard(file: OutputFile): void;
  /** Whether the file is still open here although its command has finished. */
  holds(name: string): boolean;
}

const OUTPUT_NAME = /\/(picket-[0-9a-f]{18}) \(deleted\)$/;
/** The size to which a file is truncated. */
const KEEP_BYTES = OUTPUT_LIMIT / 2;
export const CUT_RUNNING_ABOVE = 16 * OUTPUT_LIMIT;
const CUT_LEFT_ABOVE = 2 * OUTPUT_LIMIT;
/**
 * The pause between truncations. A program can write gigabytes per second, so this pause bounds its memory use. The
 * pause is short after a command starts or a file is truncated, and grows while there is nothing to truncate.
 */
const SHORTEST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 50;
/** The number of released files that triggers an immediate scan. */
const MANY = 500;
/** The number of descriptors to scan. Inherited streams have low numbers, and a busy server has thousands of others. */
const FIRST_DESCRIPTORS = 20;
/** The number of processes scanned per event loop turn, so that heartbeats can be sent in between. */
const SLICE = 20;

/** `scanInterval` is the time between scans for processes that still have released files open. */
export function createOutputKeeper(scanInterval: Millis): OutputKeeper {
  const reserved = new Set<OutputFile>();
  const running = new Set<OutputFile>();
  const left = new Map<string, OutputFile>();
  /** Processes that had no output file open at the last scan, by PID and inode. They cannot inherit one later. */
  let without = new Set<string>();
  let timer: NodeJS.Timeout | undefined;
  let pause: Millis = SHORTEST_PAUSE_MS;
  let scanAt = 0;
  /** When the released files are next truncated. */
  let leftAt = 0;
  let scanning = false;
  /** The number of files released since the last scan. */
  let more = 0;

  function schedule(next: Millis): void {
    clearTimeout(timer);
    pause = next;
    timer = setTimeout(tick, next);
    timer.unref();
  }

  function tick(): void {
    timer = undefined;
    let cut = false;
    for (const { fd } of running) cut = cutAbove(fd, CUT_RUNNING_ABOVE) || cut;
    if (performance.now() >= leftAt) cut = cutLeft() || cut;
    if (left.size > 0 && !scanning && (performance.now() >= scanAt || more > MANY)) scan();
    if (running.size + left.size > 0)
      schedule(cut ? SHORTEST_PAUSE_MS : Math.min(2 * pause, LONGEST_PAUSE_MS));
  }

  /** Truncates released files. This has its own interval, because a burst of starts leaves hundreds of idle files. */
  function cutLeft(): boolean {
    let cut = false;
    for (const { fd } of left.values()) cut = cutAbove(fd, CUT_LEFT_ABOVE) || cut;
    leftAt = cut ? 0 : performance.now() + LONGEST_PAUSE_MS - SHORTEST_PAUSE_MS;
    return cut;
  }

  function scan(): void {
    scanning = true;
    more = 0;
    const over = (): void => {
      scanAt = performance.now() + scanInterval;
      scanning = false;
    };
    // The scan fails if there is no free descriptor. The next scan retries.
    scanProcesses().then(over, over);
  }

  async function scanProcesses(): Promise<void> {
    const before = [...left.values()];
    const had = new Set<string>();
    const clean = new Set<string>();
    for (const [index, pid] of pids().entries()) {
      if (index % SLICE === SLICE - 1) await turn();
      // A later process with the same PID gets another inode.
      const id = `${pid} ${inodeOf(pid)}`;
      const found = pid === process.pid || without.has(id) ? [] : await outputsOf(pid);
      if (found.length === 0) clean.add(id);
      for (const { name, path } of found) {
        had.add(name);
        if (!left.has(name) && ![...running, ...reserved].some((file) => file.name === name))
          adopt(name, path);
      }
    }
    for (const file of before) {
      if (had.has(file.name)) continue;
      left.delete(file.name);
      closeSync(file.fd);
    }
    without = clean;
  }

  function adopt(name: string, path: string): void {
    const fd = reopen(path);
    if (fd !== undefined) left.set(name, { fd, name });
  }

  return {
    reserve: (file) => void reserved.add(file),
    add: (file) => {
      reserved.delete(file);
      running.add(file);
      // Do not restart a short pause that is already running, regardless of how many commands start.
      if (timer === undefined || pause > SHORTEST_PAUSE_MS) schedule(SHORTEST_PAUSE_MS);
    },
    release: (file) => {
      if (reserved.delete(file)) closeSync(file.fd);
      if (!running.delete(file)) return;
      if (left.size === 0 && !scanning) scanAt = performance.now() + scanInterval;
      left.set(file.name, file);
      more += 1;
    },
    discard: (file) => {
      if (running.delete(file)) closeSync(file.fd);
    },
    holds: (name) => left.has(name),
  };
}

/** Returns whether the file was truncated. */
export function cutAbove(fd: number, limit: number): boolean {
  if (fstatSync(fd).size <= limit) return false;
  ftruncateSync(fd, KEEP_BYTES);
  return true;
}

function inodeOf(pid: number): number | undefined {
  try {
    return statSync(`/proc/${pid}`).ino;
  } catch {
    return undefined; // The process has exited.
  }
}

/**
 * The command output files that a process has open. Reading its links may wait for the process, so the calls use the
 * thread pool, one at a time. They fail if the descriptor has been closed or the process has exited.
 */
async function outputsOf(pid: number): Promise<readonly { readonly name: string; readonly path: string }[]> {
  const found = [];
  for (const fd of await readdir(`/proc/${pid}/fd`).catch(() => [])) {
    if (Number(fd) >= FIRST_DESCRIPTORS) continue;
    const path = `/proc/${pid}/fd/${fd}`;
    const name = OUTPUT_NAME.exec(await readlink(path).catch(() => ''))?.[1];
    if (name !== undefined) found.push({ name, path });
  }
  return found;
}

/** Opens the file behind a /proc link only if it is ours and is unlinked, because the link text can be forged. */
function reopen(path: string): number | undefined {
  try {
    const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    const { nlink, uid, mode } = fstatSync(fd);
    if (nlink === 0 && uid === process.getuid?.() && mode === (constants.S_IFREG | 0o600)) return fd;
    closeSync(fd);
  } catch {
    // The process has already closed the file.
  }
  return undefined;
}
