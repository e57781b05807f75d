/** Programs that are spawned back to back leave time for heartbeats in between. */
import { expect, test } from 'vitest';
import { createCommands } from '#src/host/commands.ts';

const TRUE = { file: '/bin/true', args: [], env: {}, timeout: 30_000 };

test('the event loop turns between the programs of many lanes', async () => {
  const commands = createCommands();
  let inThisTurn = 0;
  let most = 0;
  let turn = setImmediate(function again() {
    inThisTurn = 0;
    turn = setImmediate(again);
  });
  const started = (): void => {
    inThisTurn += 1;
    most = Math.max(most, inThisTurn);
  };
  const lane = async (): Promise<void> => {
    for (let count = 0; count < 3; count++) await commands.run({ ...TRUE, started });
  };
  await Promise.all(Array.from({ length: 8 }, lane));
  clearImmediate(turn);
  // This counter resets at a different point in the event loop than the spawn counter.
  expect([1, 2]).toContain(most);
});

test('a program that is canceled while it is queued never runs', async () => {
  const commands = createCommands();
  const cancel = new AbortController();
  const ran: string[] = [];
  const first = commands.run({ ...TRUE, started: () => cancel.abort() });
  const second = commands.run({ ...TRUE, started: () => ran.push('second') }, cancel.signal);
  expect([(await first).kind, (await second).kind, ran]).toEqual(['exited', 'cancelled', []]);
});
