/** Measures the CPU time and the memory of a cluster manager on an idle lab host, and the load on its libvirt. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DAEMON_PID } from '#test/lab/disturbances.ts';
import type { Lab } from '#test/lab/lab.ts';
import { type Cpu, cpuOf, fileMiB, memoryMiB, processTree, sumOver, unlessExited } from './usage.ts';

/** Percentages are of one CPU, and include the children that have exited. */
export interface IdleCost {
  /** The sum of the next two. */
  readonly cpuPercent: number;
  readonly managerPercent: number;
  readonly libvirtPercent: number;
  /** The sum of the next three. It does not include libvirt. */
  readonly memoryMiB: number;
  readonly anonymousMiB: number;
  readonly fileMiB: number;
  readonly ipmiThreadMiB: number;
  /** The share of each resident process. */
  readonly processes: readonly string[];
}

const LIBVIRT = /^(libvirtd|virtqemud|virtlogd)$/;
const NO_CPU: Cpu = { own: 0, children: 0 };

const round = (value: number, digits = 1): number => Number(value.toFixed(digits));
const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/**
 * Measures picketd, or the processes whose names match `programs`, with all descendants. The caller must keep other
 * clients away from libvirt (GuestWatch.paused).
 */
export async function measureIdle(
  lab: Lab,
  node: string,
  seconds: number,
  programs?: RegExp,
): Promise<IdleCost> {
  const proc = await lab.inside(node, '/proc');
  const nameOf = (pid: number): string =>
    unlessExited(() => readFileSync(`${proc}/${pid}/comm`, 'utf8').trim(), '');
  const named = (pattern: RegExp): readonly number[] =>
    readdirSync(proc)
      .map(Number)
      .filter((pid) => pid > 0 && pattern.test(nameOf(pid)));
  const manager = programs
    ? named(programs)
    : [Number(readFileSync(await lab.inside(node, DAEMON_PID), 'utf8'))];
  const libvirt = named(LIBVIRT);
  if (manager.length === 0 || libvirt.length === 0)
    throw new Error(`the manager or libvirt is not running on ${node}`);

  const treeOf = (roots: readonly number[]): readonly number[] => [
    ...new Set(roots.flatMap((pid) => unlessExited(() => processTree(pid, proc), []))),
  ];
  const timesOf = (roots: readonly number[]): ReadonlyMap<number, Cpu> =>
    new Map(treeOf(roots).map((pid) => [pid, unlessExited(() => cpuOf(pid, proc), NO_CPU)]));
  const anonymous = (pids: readonly number[]): number =>
    sumOver(pids, (pid) => memoryMiB(pid, proc, 'RssAnon'));

  const before = { manager: timesOf(manager), libvirt: timesOf(libvirt), at: performance.now() };
  const samples: number[] = [];
  while (performance.now() - before.at < seconds * 1_000) {
    await sleep(1_000);
    samples.push(anonymous(treeOf(manager)));
  }
  const after = { manager: timesOf(manager), libvirt: timesOf(libvirt), at: performance.now() };

  const percent = (used: number): number => round((100_000 * used) / (after.at - before.at), 2);
  const managerPercent = percent(total(after.manager) - total(before.manager));
  const libvirtPercent = percent(total(after.libvirt) - total(before.libvirt));
  if (managerPercent < 0 || libvirtPercent < 0) throw new Error(`a measured process has exited on ${node}`);
  const resident = [...after.manager.keys()].filter((pid) => before.manager.has(pid));
  const files = fileMiB(resident, proc);
  const thread = programs ? 0 : ipmiThreadMiB(`${proc}/${manager[0]}`);
  return {
    cpuPercent: round(managerPercent + libvirtPercent, 2),
    managerPercent,
    libvirtPercent,
    memoryMiB: round(median(samples) + files + thread),
    anonymousMiB: round(median(samples)),
    fileMiB: round(files),
    ipmiThreadMiB: round(thread),
    processes: resident.map((pid) => {
      const used = (part: keyof Cpu): number =>
        percent((after.manager.get(pid)?.[part] ?? 0) - (before.manager.get(pid)?.[part] ?? 0));
      return `${nameOf(pid)}: ${used('own')} %, children ${used('children')} %, ${anonymous([pid])} MiB`;
    }),
  };
}

function total(times: ReadonlyMap<number, Cpu>): number {
  return [...times.values()].reduce((sum, { own, children }) => sum + own + children, 0);
}

/** `daemon` is the daemon's directory in /proc. */
function ipmiThreadMiB(daemon: string): number {
  const read = (file: string): readonly string[] => readFileSync(`${daemon}/${file}`, 'utf8').split('\0');
  const args = read('cmdline').slice(1);
  const options = args.slice(
    0,
    args.findIndex((argument) => !argument.startsWith('--')),
  );
  if (options.length === 0) throw new Error('cannot read the options of Node.js from the daemon');
  const malloc = read('environ').filter((variable) => variable.startsWith('MALLOC_'));
  const command = [...malloc, process.execPath, ...options, `${import.meta.dirname}/ipmi-thread-cost.ts`];
  return Number(execFileSync('env', command, { encoding: 'utf8' }));
}
