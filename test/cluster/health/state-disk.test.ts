/** The thresholds of the state disk's warning. */
import { expect, test } from 'vitest';
import { HostError } from '#src/base/ports.ts';
import { type StateDisk, watchStateDisk } from '#src/cluster/health/state-disk.ts';

const MIB = 1024 * 1024;
type Reading = readonly [availableMib: number, error?: string];

async function resultsOf(sizeMib: number, readings: readonly Reading[]): Promise<readonly StateDisk[]> {
  const results: StateDisk[] = [];
  const done = Promise.withResolvers<void>();
  watchStateDisk({
    node: 'n1',
    directory: { path: '/var/lib/picket', reserve: async () => {} },
    files: {
      async writeDurably() {
        const code = readings[results.length]?.[1];
        if (code !== undefined) throw new HostError(code, code);
      },
    },
    space: async () => ({
      available: (readings[results.length]?.[0] ?? 0) * MIB,
      size: sizeMib * MIB,
      mount: '/var',
    }),
    clock: {
      now: () => 0,
      wall: () => 0,
      after(_, next) {
        (results.length < readings.length ? next : done.resolve)();
        return () => {};
      },
    },
    checked: (disk) => void results.push(disk),
  });
  await done.promise;
  return results;
}

function stateOf({ isFull, failure, warning }: StateDisk): string {
  return failure?.code ?? (isFull ? 'full' : warning === undefined ? 'ok' : 'low');
}

test.each<[string, number, readonly Reading[], string]>([
  ['a large disk warns early, and does not flap', 100_000, [[600], [500], [600], [700]], 'ok low low ok'],
  ['a small disk warns only in its last tenth', 64, [[8], [6]], 'ok low'],
  [
    'a disk is full although the probe fits into its last blocks',
    100_000,
    [[0.1], [1], [100], [900]],
    'full full low ok',
  ],
  ['a disk without free inodes is full', 100_000, [[9_000, 'ENOSPC'], [9_000]], 'full ok'],
  ['any other error is a failure', 100_000, [[9_000, 'EROFS'], [9_000]], 'EROFS ok'],
])('%s', async (_, size, readings, expected) => {
  expect((await resultsOf(size, readings)).map(stateOf).join(' ')).toBe(expected);
});

test('the remedy searches the whole file system', async () => {
  const [full] = await resultsOf(10_000, [[0, 'ENOSPC']]);
  expect(full?.warning?.text).toMatch(/du -xah --threshold=400M \/var$/);
});
