/** Which copy of a guest is paused when several members run it. */
import { expect, it } from 'vitest';
import { pauseDuplicates } from '#src/cluster/services/duplicates.ts';
import type { Perform } from '#src/cluster/services/migration-runner.ts';
import { bench } from '#test/cluster/support/services.ts';

interface Case {
  readonly running: readonly number[];
  readonly cannotPause?: readonly number[];
  readonly hangs?: number;
  /** The members in the order of their answers. */
  readonly order?: readonly number[];
}

const OWNER = 2;

function start({ running, cannotPause = [], hangs, order = [1, 2, 3] }: Case) {
  const pauses: string[] = [];
  const first = Promise.withResolvers<void>();
  const perform: Perform = async (node, _service, operation) => {
    if (node === hangs) await new Promise(() => {});
    const ok = operation !== 'pause' || !cannotPause.includes(node);
    return { kind: 'done', ok, reason: '', state: running.includes(node) ? 'running' : 'stopped' };
  };
  const paused = (node: number, kept: number): void => {
    pauses.push(`${node} for ${kept}`);
    first.resolve();
  };
  const done = pauseDuplicates(
    { perform, members: new Set(order), wasPaused: () => false, paused },
    'vm:g',
    OWNER,
  );
  return { pauses, done, first: first.promise };
}

it.each<[string, Case, string[]]>([
  ['leaves a single copy alone, even on another node', { running: [1] }, []],
  ['keeps the copy of the owner', { running: [1, 2] }, ['1 for 2']],
  ['pauses all other copies', { running: [1, 2, 3] }, ['1 for 2', '3 for 2']],
  ['keeps one copy if the owner has none', { running: [1, 3] }, ['3 for 1']],
  ['keeps the same copy whichever member answers first', { running: [1, 3], order: [3, 2, 1] }, ['3 for 1']],
  ['pauses the owner if the other copy cannot be paused', { running: [2, 3], cannotPause: [3] }, ['2 for 3']],
])('%s', async (_title, given, expected) => {
  const { pauses, done } = start(given);
  await done;
  expect(pauses).toEqual(expected);
});

it('does not wait for a member that does not answer', async () => {
  const { pauses, first } = start({ running: [2, 3], hangs: 1 });
  await first;
  expect(pauses).toEqual(['3 for 2']);
});

it('pauses a second copy as soon as it is reported, even if the rest of its service does not run there', async () => {
  const { controller, orders, pass, where } = bench({ nodes: 2, services: [{ name: 'web' }], guests: true });
  controller.begin();
  await pass();
  expect(where()).toBe('web@1');
  controller.strayFound('service:web', 2, 'vm:g');
  await pass();
  expect(orders.filter((order) => order.startsWith('pause'))).toEqual(['pause service:web@2']);
});
