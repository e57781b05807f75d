/** Reads a process's resource use from /proc, on this machine or on a lab host. */
import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';

const TICKS_PER_SECOND = 100; // USER_HZ: the same on every Linux that Node runs on

export interface Cpu {
  /** CPU seconds of the process itself. */
  readonly own: number;
  /** CPU seconds of its exited children, such as agents. */
  readonly children: number;
}

/** Returns the CPU time since the process started. */
export function cpuOf(pid: number, proc = '/proc'): Cpu {
  const stat = readFileSync(`${proc}/${pid}/stat`, 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const seconds = (...indexes: readonly number[]): number =>
    indexes.reduce((sum, index) => sum + Number(fields[index]), 0) / TICKS_PER_SECOND;
  return { own: seconds(11, 12), children: seconds(13, 14) };
}

/** Returns the total CPU seconds, including exited children. */
export function cpuSeconds(pid: number, proc?: string): number {
  const { own, children } = cpuOf(pid, proc);
  return own + children;
}

/** Resident memory in MiB, or the part of it that `field` of /proc/PID/status names. */
export function memoryMiB(pid: number, proc = '/proc', field = 'VmRSS'): number {
  const status = readFileSync(`${proc}/${pid}/status`, 'latin1');
  const kib = new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1] ?? 0;
  return Math.round((Number(kib) / 1024) * 10) / 10;
}

/** Returns a process and its living descendants. */
export function processTree(pid: number, proc: string): readonly number[] {
  const childrenOf = (thread: string): readonly number[] => {
    try {
      const children = readFileSync(`${proc}/${pid}/task/${thread}/children`, 'latin1').match(/\d+/g) ?? [];
      return children.flatMap((child) => processTree(Number(child), proc));
    } catch {
      return []; // The thread or a child has just exited.
    }
  };
  return [pid, ...readdirSync(`${proc}/${pid}/task`).flatMap(childrenOf)];
}

export function unlessExited<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch {
    return otherwise;
  }
}

export function sumOver(pids: readonly number[], measure: (pid: number) => number): number {
  return pids.reduce((total, pid) => total + unlessExited(() => measure(pid), 0), 0);
}

const PAGE_BYTES = Number(execFileSync('getconf', ['PAGESIZE'], { encoding: 'utf8' }));
/** The bits 63 (present) and 61 (file page) in the last byte of an entry of /proc/PID/pagemap. */
const PRESENT_FILE_PAGE = 0xa0;

/** The resident pages of files in MiB. Unlike in a sum of RssFile, a page that several of the processes map counts once. */
export function fileMiB(pids: readonly number[], proc: string): number {
  const pages = new Set<string>();
  function addPagesOf(pid: number): void {
    const pagemap = openSync(`${proc}/${pid}/pagemap`, 'r');
    const maps = readFileSync(`${proc}/${pid}/maps`, 'latin1').matchAll(
      /^(\w+)-(\w+) \S+ (\w+) (\S+ \d+) +\//gm,
    );
    for (const [, from, to, offset, file] of maps) {
      const [first = 0, end = 0, firstInFile = 0] = [from, to, offset].map(
        (hex) => Number(`0x${hex}`) / PAGE_BYTES,
      );
      const entries = Buffer.alloc(8 * (end - first));
      readSync(pagemap, entries, 0, entries.length, 8 * first);
      for (let page = 0; page < end - first; page += 1)
        if ((entries.readUInt8(8 * page + 7) & PRESENT_FILE_PAGE) === PRESENT_FILE_PAGE)
          pages.add(`${file} ${firstInFile + page}`);
    }
    closeSync(pagemap);
  }
  for (const pid of pids) unlessExited(() => addPagesOf(pid), undefined);
  return (pages.size * PAGE_BYTES) / 1024 ** 2;
}
