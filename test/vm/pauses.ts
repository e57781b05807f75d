/** Measures how long the shared file system is blocked. The tests only print this, in lines that begin with `figure:`. */
import { readFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { createControlClient } from '#src/api/client.ts';
import { until } from '#test/lab/until.ts';
import { WAIT_MS } from './cluster.ts';
import type { VmLab } from './lab.ts';

/** Times in ms, on the clock of the writing host. */
export interface Write {
  readonly began: number;
  readonly done: number;
}

const FLAG = '/run/lab-writes';
/** The kernel messages that mark the steps from a fence to a write. */
const KERNEL_STEPS = /helper command|susp\(|dlm_recover \d+ generation|jid=\d+: (Looking|Done)/;

async function writes(lab: VmLab, node: string, ...args: readonly string[]): Promise<readonly Write[]> {
  const program = await readFile(`${import.meta.dirname}/writer.py`, 'utf8');
  const output = await lab.must(node, ['python3', '-c', program, ...args], { timeout: WAIT_MS });
  return [...output.matchAll(/^(\d+) (\d+)$/gm)].map(([, began, done]) => ({
    began: Number(began),
    done: Number(done),
  }));
}

/** Resolves when the host has appended to the file and synced it. */
export async function writeOnce(lab: VmLab, node: string, file: string): Promise<Write> {
  const [write] = await writes(lab, node, file);
  if (write === undefined) throw new Error(`${node} did not report when it wrote ${file}`);
  return write;
}

/** Prints the time from the confirmed fence to this write, and the steps in between, if the write waited for a fence. */
export async function reportRecovery(lab: VmLab, node: string, { began, done }: Write): Promise<void> {
  const events = await createControlClient(lab.socket(node)).events(0);
  const fenced = events.findLast(({ name, at }) => name === 'fence.succeeded' && at > began)?.at;
  if (fenced === undefined) return;
  const kernel = await lab.must(node, ['journalctl', '--dmesg', '--output=short-unix', '--lines=200']);
  const steps = [
    ...events.map(({ at, message }) => ({ at, message })),
    ...[...kernel.matchAll(/^([\d.]+) \S+ (.*)$/gm)]
      .map(([, at, message = '']) => ({ at: Number(at) * 1_000, message }))
      .filter(({ message }) => KERNEL_STEPS.test(message)),
  ];
  const lines = steps
    .filter(({ at }) => at >= fenced && at <= done)
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, message }) => `  ${seconds(at - fenced)}  ${message}`);
  console.log(
    [figure(`${node} has written ${seconds(done - fenced)} after the confirmed fence`), ...lines].join('\n'),
  );
}

/** Prints each host's longest write during `work`. Both write to one file, so its lock moves constantly. */
export async function pausesDuring(lab: VmLab, what: string, work: () => Promise<void>): Promise<void> {
  const writers = Promise.all(lab.nodes.map((node) => writes(lab, node, '/images/both.log', FLAG)));
  const watched = async (): Promise<void> => {
    for (const node of lab.nodes) {
      const hasBegun = async (): Promise<true | undefined> =>
        (await lab.exec(node, ['test', '-e', FLAG])).code === 0 ? true : undefined;
      await until(`writes of ${node}`, hasBegun, WAIT_MS, () => lab.console(node), 500);
    }
    await work();
    for (const node of lab.nodes) await lab.must(node, ['rm', FLAG]);
  };
  const [all] = await Promise.all([writers, watched()]);
  const each = all.map((own, index) => {
    // The first write precedes the work.
    const times = own.slice(1).map(({ began, done }) => done - began);
    return `${seconds(Math.max(...times))} of ${times.length} on ${lab.nodes[index]}`;
  });
  console.log(figure(`${what}: the longest write took ${each.join(', ')}`));
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
const figure = (text: string): string => `figure: ${text} (load ${loadavg()[0]?.toFixed(1)})`;
