/** The episode checks detect violations, and a scenario can be printed and parsed again. */
import { expect, test } from 'vitest';
import type { PowerEvent } from '#test/lab/lab.ts';
import type { Run } from '../support/witnessed.ts';
import { printEpisode, randomEpisode, readEpisode } from './episode.ts';
import { type Evidence, judgeHosts, judgeServices } from './judge.ts';

const judge = (all: Evidence): readonly string[] => [...judgeServices(all), ...judgeHosts(all)];
const run = (node: string, from: number, to: number, ended = false): Run => {
  return { service: 'web', node, pid: '7', from, to, ended };
};
const evidence = ({
  n1 = [],
  n2 = [],
  ...more
}: {
  readonly n1?: readonly PowerEvent[];
  readonly n2?: readonly PowerEvent[];
} & Partial<Evidence>): Evidence => {
  const power = new Map([
    ['n1', n1],
    ['n2', n2],
  ]);
  return { runs: [], power, powerCommands: new Map(), ends: new Map(), ...more };
};

test('a service may start elsewhere after it was stopped, or its host lost power or rebooted', () => {
  const moved = [run('n1', 100, 200, true), run('n2', 210, 300)];
  expect(judge(evidence({ runs: moved }))).toEqual([]);
  const lost = [run('n1', 100, 200), run('n2', 310, 400)];
  expect(judge(evidence({ runs: lost, n1: [{ at: 300, what: 'off' }] }))).toEqual([]);
  expect(judge(evidence({ runs: lost, n1: [{ at: 300, what: 'boot' }] }))).toEqual([]);
  const violations = ['web started on n2 at 310 before n1, where it ran until 200, was off'];
  expect(judge(evidence({ runs: lost }))).toEqual(violations);
  expect(judge(evidence({ runs: lost, n1: [{ at: 311, what: 'off' }] }))).toEqual(violations);
  expect(judge(evidence({ runs: lost, n1: [{ at: 50, what: 'boot' }] }))).toEqual(violations);
  // A crash is not enough, because nothing has confirmed that the host is off.
  expect(judge(evidence({ runs: lost, n1: [{ at: 201, what: 'crash' }] }))).toEqual(violations);
});

test('detects two copies that run simultaneously', () => {
  const runs = [run('n1', 100, 200, true), run('n2', 190, 300)];
  expect(judge(evidence({ runs }))).toEqual([expect.stringContaining('ran twice')]);
});

test('detects two nodes that both receive a power-off command before either is off', () => {
  const powerCommands = new Map([
    ['n1', [1_200]],
    ['n2', [1_000]],
  ]);
  const both = evidence({
    powerCommands,
    n1: [{ at: 4_200, what: 'off' }],
    n2: [{ at: 4_000, what: 'off' }],
  });
  expect(judge(both)).toEqual(['n1 and n2 fenced each other, at 1200 and 1000']);
  expect(
    judge(evidence({ powerCommands, n1: [{ at: 1_300, what: 'off' }], n2: [{ at: 1_100, what: 'off' }] })),
  ).toEqual([]);
  // n1 was unplugged long after its power-off command.
  const events: readonly PowerEvent[] = [
    { at: 1_300, what: 'boot' },
    { at: 4_200, what: 'off' },
  ];
  expect(judge(evidence({ powerCommands, n1: events, n2: [{ at: 4_000, what: 'off' }] }))).toEqual([]);
});

test('detects a daemon that exits with an internal error', () => {
  expect(judge(evidence({ ends: new Map([['n1', [0, 137, 70]]]) }))).toEqual([
    'picketd on n1 exited with 70',
  ]);
});

test('a seed always generates the same scenario, which survives printing and parsing', () => {
  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) {
    const episode = randomEpisode(seed);
    expect(randomEpisode(seed)).toEqual(episode);
    expect(readEpisode(printEpisode(episode))).toEqual(episode);
  }
  expect(randomEpisode(1)).not.toEqual(randomEpisode(5));
  expect(() => readEpisode('two 1000; crash n1')).toThrow('not a step (SECONDS VERB ..): "crash n1"');
  expect(() => readEpisode('one 1000')).toThrow('a scenario begins with two|ping|three|witness');
});
