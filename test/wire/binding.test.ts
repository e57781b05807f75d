/** A daemon starts with the links whose addresses it can bind, and adds the others when their addresses appear. */
import { expect, test } from 'vitest';
import { HostError } from '#src/base/ports.ts';
import { BIND_RETRY_MS, createBinding } from '#src/wire/binding.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

/** Advances the clock and waits for the resulting work. */
async function pass(clock: ReturnType<typeof manualClock>): Promise<void> {
  clock.advance(BIND_RETRY_MS);
  await new Promise((done) => setImmediate(done));
}

/** `answers` holds the current bind result for each link. */
function bound(answers: ('ok' | 'EADDRNOTAVAIL' | 'EADDRINUSE' | 'EACCES')[]) {
  const clock = manualClock();
  const open = new Set<number>();
  const binding = createBinding({
    count: answers.length,
    async open(link) {
      const answer = answers[link] ?? 'ok';
      if (answer !== 'ok') throw new HostError(answer, `link ${link}: ${answer}`);
      open.add(link);
      return { close: () => open.delete(link) };
    },
    clock,
    log: SILENT,
  });
  return { answers, binding, clock, open };
}

test('a missing address is bound as soon as it appears', async () => {
  const { answers, binding, clock, open } = bound(['EADDRNOTAVAIL', 'ok', 'EADDRINUSE']);
  await binding.start();
  expect([...open]).toEqual([1]);
  expect([...binding.missing]).toEqual([
    [0, 'link 0: EADDRNOTAVAIL'],
    [2, 'link 2: EADDRINUSE'],
  ]);
  // Another process may have taken the port by now, but the bind is still retried.
  answers[0] = 'EADDRINUSE';
  await pass(clock);
  expect(binding.missing.get(0)).toBe('link 0: EADDRINUSE');
  answers[0] = 'ok';
  await pass(clock);
  expect([...open]).toEqual([1, 0]);
  answers[2] = 'ok';
  binding.stop();
  await pass(clock);
  expect([...open]).toEqual([]);
});

test.each([
  [['EADDRNOTAVAIL', 'EACCES'], 'link 0: EADDRNOTAVAIL'],
  [['EADDRNOTAVAIL', 'EADDRINUSE'], 'link 1: EADDRINUSE'],
] as const)('%j: the daemon does not start, and nothing stays bound', async (answers, why) => {
  const { binding, open } = bound([...answers]);
  await expect(binding.start()).rejects.toThrow(why);
  expect(open.size).toBe(0);
});
