/** One test for each fault of the reference pair. `PICKET_LAB_HOST` selects the affected host. */
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { HOSTS, type Pair } from './pair.ts';
import { ROWS } from './rows.ts';
import { describeOutcome, runTrial } from './trial.ts';

/** n1 is the default because it wins ties, and a faulty host that wins is the worse case. */
const HOST = process.env['PICKET_LAB_HOST'] ?? 'n1';

/** The tests share a pair until one of them fails. */
export function defineRowTests(numbers: readonly number[], create: () => Promise<Pair>): void {
  if (!HOSTS.includes(HOST)) throw new Error(`PICKET_LAB_HOST is "${HOST}". Set it to ${HOSTS.join(' or ')}`);
  let pair: Pair | undefined;
  beforeEach(async () => {
    pair ??= await create();
  });
  afterEach(async ({ task }) => {
    if (pair === undefined || task.result?.state !== 'fail') return;
    console.error(await pair.logs());
    await pair.destroy();
    pair = undefined;
  });
  afterAll(() => pair?.destroy());

  for (const row of ROWS.filter(({ number }) => numbers.includes(number))) {
    test(`row ${row.number}: ${row.fault}`, async () => {
      const outcome = await runTrial(pair as Pair, row, HOST);
      console.log(describeOutcome(outcome));
      const moved = row.guest === 'stays or migrates' ? expect.any(Boolean) : row.guest !== 'stays';
      expect(outcome.guests).toMatchObject([
        { lost: 0, boots: row.guest === 'restarts' ? 1 : 0, moved },
        { lost: 0, boots: 0, moved: false },
      ]);
      // A host that has failed must be fenced.
      expect(outcome.poweredOff.filter((host) => host !== HOST || row.guest !== 'restarts')).toEqual([]);
    });
  }
}
