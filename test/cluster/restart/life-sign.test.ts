/** A daemon that restarts within one boot continues as its predecessor, if no node can have continued without it. */
import { expect, test } from 'vitest';
import type { Millis } from '#src/base/ports.ts';
import { createLifeSign, type LifeSign } from '#src/cluster/fencing/life-sign.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const settled = (): Promise<void> => new Promise((done) => setImmediate(done));

/** One host, on which daemons start and are killed. */
function host(silence: Millis) {
  const clock = manualClock();
  let mayAct = true;
  let text = '';
  const files = {
    read: async () => new TextEncoder().encode(text),
    async append(_path: string, data: Uint8Array) {
      text += new TextDecoder().decode(data);
    },
    async remove() {
      text = '';
    },
  };
  async function begin(): Promise<LifeSign> {
    const sign = createLifeSign({
      files,
      path: '/run/picket/alive',
      boot: 'b1',
      clock,
      mayAct: () => mayAct,
      silence: () => silence,
    });
    await sign.start();
    return sign;
  }

  return {
    /** Keeps the daemon running for this long. */
    async lives(ms: Millis): Promise<LifeSign> {
      const sign = await begin();
      for (let passed = 0; passed < ms; passed += 10) {
        await settled();
        clock.advance(10);
      }
      sign.stop();
      return sign;
    },
    pass: (ms: Millis) => clock.advance(ms),
    /** The view becomes able to act after the first check, and the daemon is killed immediately. */
    async actsShortly(): Promise<void> {
      mayAct = false;
      const sign = await begin();
      await settled();
      mayAct = true;
      sign.follow();
      await settled();
      sign.stop();
    },
  };
}

test.each([
  [1_000, 800, true],
  [1_000, 1_010, false],
  [10_000, 8_900, true],
  [10_000, 10_010, false],
])(
  'with a peer that waits %i ms, a daemon that was down for %i ms continues: %s',
  async (silence, gone, goesOn) => {
    const { lives, pass } = host(silence);
    await lives(2_990);
    pass(gone);
    expect((await lives(0)).since() !== undefined).toBe(goesOn);
  },
);

test('a daemon that dies as soon as its view may act has left a sign of life', async () => {
  const { actsShortly, lives, pass } = host(10_000);
  await actsShortly();
  pass(500);
  expect((await lives(0)).since()).toBe(500);
});
