/**
 * Keeps the files that commands write to small, for as long as anybody has them.
 *
 * A service that an init script started often has the script's output for its life. It must neither fill the memory nor
 * be harmed: a pipe that ends with the script, or with this daemon, would kill it by SIGPIPE at its next line, and
 * RLIMIT_FSIZE would hold for its database, too. So it goes on writing to its file, which is cut again and again. Files
 * of an earlier daemon are found by the first look at what the processes of this host have open.
 */
import { closeSync, constants, fstatSync, ftruncateSync, openSync, readlinkSync } from 'node:fs';
import { setImmediate as turn } from 'node:timers/promises';
import { type Millis, OUTPUT_LIMIT } from '#src/host/ports.ts';
import { pids, readProcess } from '#src/host/process-table.ts';

/** An open file that has no name any more; `name` is the one it had. */
export interface OutputFile {
  readonly fd: number;
  readonly name: string;
}

export interface OutputKeeper {
  /** Knows of a file that is opened before anybody writes to it. */
  reserve(file: OutputFile): void;
  /** Adds a file when its command begins. */
  add(file: OutputFile): void;
  /** The command of the file is over: it is closed as soon as nobody else has it. */
  release(file: OutputFile): void;
  /** Whether the file of that name is still open here, though its command is over. */
  holds(name: string): boolean;
}

const OUTPUT_NAME = /\/(picket-[0-9a-f]{18}) \(deleted\)$/;
/** Size to which a file is cut. */
const KEEP_BYTES = OUTPUT_LIMIT / 2;
const CUT_RUNNING_ABOVE = 16 * OUTPUT_LIMIT;
const CUT_LEFT_ABOVE = 2 * OUTPUT_LIMIT;
/**
 * Pause between two cuts. A program can write gigabytes a second, so this pause bounds the memory that it takes. It is
 * short when a command begins and after a cut, and grows while nothing is to be cut.
 */
const SHORTEST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 50;
/** Number of files released since the last look after which the next one comes at once. */
const MANY = 500;
/** Descriptors to look at: an inherited stream is at one of the first; a busy server has thousands of others. */
const FIRST_DESCRIPTORS = Array.from({ length: 20 }, (_, fd) => fd);
/** Processes looked at in one turn: heartbeats leave in between. */
const SLICE = 20;

/** `lookEvery`: the pause between two looks at who has the files that are left. */
export function createOutputKeeper(lookEvery: Millis): OutputKeeper {
  const reserved = new Set<OutputFile>();
  const running = new Set<OutputFile>();
  const left = new Map<string, OutputFile>();
  /** Processes without such a file at the last look, by pid and start: they get none later, as files are inherited. */
  let without = new Set<string>();
  let timer: NodeJS.Timeout | undefined;
  let pause: Millis = SHORTEST_PAUSE_MS;
  let lookAt = 0;
  /** Time at which the files that are left are cut next. */
  let leftAt = 0;
  let looking = false;
  /** Number of files released since the last look. */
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
    if (left.size > 0 && !looking && (performance.now() >= lookAt || more > MANY)) look();
    if (running.size + left.size > 0)
      schedule(cut ? SHORTEST_PAUSE_MS : Math.min(2 * pause, LONGEST_PAUSE_MS));
  }

  /** Their pause does not get short by new commands: while many are started, hundreds are left, and nobody writes there. */
  function cutLeft(): boolean {
    let cut = false;
    for (const { fd } of left.values()) cut = cutAbove(fd, CUT_LEFT_ABOVE) || cut;
    leftAt = cut ? 0 : performance.now() + LONGEST_PAUSE_MS - SHORTEST_PAUSE_MS;
    return cut;
  }

  function look(): void {
    looking = true;
    more = 0;
    const over = (): void => {
      lookAt = performance.now() + lookEvery;
      looking = false;
    };
    // Without a free descriptor no process can be looked at: the next look will do it.
    sortOut().then(over, over);
  }

  async function sortOut(): Promise<void> {
    const before = [...left.values()];
    const had = new Set<string>();
    const clean = new Set<string>();
    for (const [index, pid] of pids().entries()) {
      if (index % SLICE === SLICE - 1) await turn();
      const id = `${pid} ${readProcess(pid)?.startTicks}`;
      const found = pid === process.pid || without.has(id) ? [] : outputsOf(pid);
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
      // A short pause that has begun goes on, however many commands come.
      if (timer === undefined || pause > SHORTEST_PAUSE_MS) schedule(SHORTEST_PAUSE_MS);
    },
    release: (file) => {
      if (reserved.delete(file)) closeSync(file.fd);
      if (!running.delete(file)) return;
      if (left.size === 0 && !looking) lookAt = performance.now() + lookEvery;
      left.set(file.name, file);
      more += 1;
    },
    holds: (name) => left.has(name),
  };
}

function cutAbove(fd: number, limit: number): boolean {
  if (fstatSync(fd).size <= limit) return false;
  ftruncateSync(fd, KEEP_BYTES);
  return true;
}

/** Outputs of commands that a process has open. */
function outputsOf(pid: number): readonly { readonly name: string; readonly path: string }[] {
  return FIRST_DESCRIPTORS.flatMap((fd) => {
    const path = `/proc/${pid}/fd/${fd}`;
    const name = OUTPUT_NAME.exec(linkOf(path))?.[1];
    return name === undefined ? [] : [{ name, path }];
  });
}

function linkOf(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return ''; // none, or the process has ended
  }
}

/** Opens the file behind a link in /proc if it is ours and has no name: the link's text may be anybody's invention. */
function reopen(path: string): number | undefined {
  try {
    const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    const { nlink, uid, mode } = fstatSync(fd);
    if (nlink === 0 && uid === process.getuid?.() && mode === (constants.S_IFREG | 0o600)) return fd;
    closeSync(fd);
  } catch {
    // The process has closed the file in the meantime.
  }
  return undefined;
}
