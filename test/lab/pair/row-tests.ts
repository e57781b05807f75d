/** One test for each fault of the reference pair. `PICKET_LAB_HOST` selects the affected host. */
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { HOSTS, type Pair } from './pair.ts';
import type { Row } from './rows.ts';
import { describeOutcome, runTrial } from './trial.ts';

/** n1 is the default because it wins ties, and a faulty host that wins is the worse case. */
const HOST = process.env['PICKET_LAB_HOST'] ?? 'n1';

/** The tests share a pair until one of them fails. */
export function defineRowTests<Hosts extends Pair>(
  rows: readonly Row<Hosts>[],
  create: () => Promise<Hosts>,
): void {
  if (!HOSTS.includes(HOST)) throw new Error(`PICKET_LAB_HOST is "${HOST}". Set it to ${HOSTS.join(' or ')}`);
  let pair: Hosts | undefined;
  beforeEach(async () => {
    pair ??= await create();
  });
  afterEach(async ({ task }) => {
    if (pair === undefined || task.result?.state !== 'fail') return;
    const failed = pair;
    pair = undefined;
    console.error(await failed.logs().catch(String));
    await failed.destroy();
  });
  afterAll(() => pair?.destroy());

  for (const row of rows) {
    test(`row ${row.number}: ${row.fault}`, async () => {
      const outcome = await runTrial(pair as Hosts, row, HOST);
      console.log(describeOutcome(outcome));
      const moved = row.guest === 'stays or migrates' ? expect.any(Boolean) : row.guest !== 'stays';
      const boots = row.restartPeer === undefined ? 0 : 1;
      expect(outcome.guests).toMatchObject([
        { lost: 0, boots: row.guest === 'restarts' ? boots + 1 : boots, moved },
        { lost: 0, boots, moved: false },
      ]);
      // A host that has failed must be fenced.
      expect(outcome.poweredOff.filter((host) => host !== HOST || row.guest !== 'restarts')).toEqual([]);
    });
  }
}
