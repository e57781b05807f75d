/** Reads a process's resource use from /proc, on this machine or on a lab host. */
import { readdirSync, readFileSync } from 'node:fs';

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

/** Returns the sum of `measure` over a process and its living descendants. */
export function sumOverTree(pid: number, proc: string, measure: (pid: number) => number): number {
  const children = readdirSync(`${proc}/${pid}/task`).flatMap(
    (thread) => readFileSync(`${proc}/${pid}/task/${thread}/children`, 'latin1').match(/\d+/g) ?? [],
  );
  return children.reduce((sum, child) => {
    try {
      return sum + sumOverTree(Number(child), proc, measure);
    } catch {
      return sum; // The child has just exited.
    }
  }, measure(pid));
}
