/** Measures the CPU time and the memory of the daemon on an idle lab host, including its child processes. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DAEMON_PID } from '#test/lab/disturbances.ts';
import type { Lab } from '#test/lab/lab.ts';
import { cpuSeconds, fileMiB, memoryMiB, processTree, sumOver, unlessExited } from './usage.ts';

const round = (value: number, digits = 1): number => Number(value.toFixed(digits));

export async function measureIdle(lab: Lab, node: string, seconds: number): Promise<object> {
  const pid = Number(readFileSync(await lab.inside(node, DAEMON_PID), 'utf8'));
  const proc = await lab.inside(node, '/proc');
  const nameOf = (one: number): string => readFileSync(`${proc}/${one}/comm`, 'utf8').trim();
  const cpu = (pids: readonly number[]): number => sumOver(pids, (one) => cpuSeconds(one, proc));
  const anonymous = (pids: readonly number[]): number =>
    sumOver(pids, (one) => memoryMiB(one, proc, 'RssAnon'));
  const feeder = processTree(pid, proc).filter((one) =>
    /^picket-(feeder|keeper|reset)$/.test(unlessExited(() => nameOf(one), '')),
  );

  const before = { all: cpu(processTree(pid, proc)), feeder: cpu(feeder), at: performance.now() };
  const samples: number[] = [];
  while (performance.now() - before.at < seconds * 1_000) {
    await sleep(1_000);
    samples.push(anonymous(processTree(pid, proc)));
  }
  const percent = (used: number): number => round((100_000 * used) / (performance.now() - before.at), 2);
  const cpuPercent = percent(cpu(processTree(pid, proc)) - before.all);
  const feederPercent = percent(cpu(feeder) - before.feeder);
  const anonymousMiB = samples.toSorted((a, b) => a - b)[samples.length >> 1] ?? 0;
  const reporter = processTree(pid, proc).filter(
    (one) => unlessExited(() => nameOf(one), '') === 'picket-reporter',
  );
  const files = fileMiB([pid, ...reporter, ...feeder], proc);
  const thread = ipmiThreadMiB(`${proc}/${pid}`);
  return {
    cpuPercent,
    memoryMiB: round(anonymousMiB + files + thread),
    anonymousMiB: round(anonymousMiB),
    fileMiB: round(files),
    ipmiThreadMiB: round(thread),
    feeder: {
      cpuPercent: feederPercent,
      memoryMiB: round(anonymous(feeder) + files - fileMiB([pid, ...reporter], proc)),
      rssMiB: sumOver(feeder, (one) => memoryMiB(one, proc)),
    },
  };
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
