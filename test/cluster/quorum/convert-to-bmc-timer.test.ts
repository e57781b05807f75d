/** "Convert from ipmi_watchdog" in docs/other-setups.md, on the reference pair. */
import { expect, onTestFinished, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { failoverTimeNotes } from '#src/views/doctor/failover-time.ts';
import { AS_IN_THE_GUIDE, NODES } from '#test/simulator/pair/config.ts';
import { OPERATIONS } from '#test/simulator/pair/operations.ts';
import { createPair } from '#test/simulator/pair/pair.ts';
import { UNAFFECTED } from '#test/simulator/pair/trial.ts';
import { BMC_WATCHDOG } from '#test/simulator/watchdog.ts';

test("doctor's steps convert a watchdog in the BMC to <bmc_timer> without disturbing the client", async () => {
  const xml = `<watchdog device="${BMC_WATCHDOG}" timeout="60s"/>`;
  const pair = createPair({ ...AS_IN_THE_GUIDE, watchdog: 'none' }, 1, { xml });
  const { world } = pair;
  onTestFinished(world.end);
  const statusOf = (node: number): StatusDocument => world.host(node).daemon?.status() as StatusDocument;
  const shown = (): object => ({
    advice: failoverTimeNotes(statusOf(1)).filter(({ text }) => text.includes('resets its host')).length,
    codes: NODES.flatMap((node) => statusOf(node).conditions ?? [])
      .map(({ code }) => code)
      .filter((code) => code.startsWith('watchdog.')),
    timers: statusOf(1).timing?.failover?.map(({ bmcWatchdog }) => bmcWatchdog !== 'no'),
  });
  const client = await pair.start();
  expect(shown()).toEqual({ advice: 1, codes: [], timers: [false, false] });

  const { watchdog: _, ...config } = world.config;
  const text = configText({ ...config, bmcTimer: { device: '/dev/ipmi0' } });
  let state = '';
  function edit(): boolean {
    const step = world.host(1).daemon?.rolling.applyConfig({ text, who: 'root', why: '' });
    void step?.then((result) => {
      state = result.state;
    });
    return state === 'done';
  }
  await pair.until('the edit', edit, 120_000);
  // This is longer than the timeout of the watchdogs, which are still armed.
  await pair.run(70_000);
  const codes = NODES.map(() => 'watchdog.bmc-resets');
  expect(shown()).toEqual({ advice: 0, codes, timers: [false, false] });

  await OPERATIONS.find(({ name }) => name === 'reboot --all')?.inject(pair, 1);
  expect(shown()).toEqual({ advice: 0, codes: [], timers: [true, true] });
  expect(world.hosts.map(({ losses }) => losses)).toEqual([1, 1]);
  expect(client.guests().filter(({ boots, gap }) => boots > 0 || gap > UNAFFECTED.gap)).toEqual([]);
});
