/** The reference pair as earlier versions of `picket init` set it up, with the BMC timer as its `<watchdog>`. */
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { failoverTimeNotes } from '#src/views/doctor/failover-time.ts';
import { AS_IN_THE_GUIDE, NODES } from '#test/simulator/pair/config.ts';
import { FAULTS } from '#test/simulator/pair/faults.ts';
import { OPERATIONS } from '#test/simulator/pair/operations.ts';
import type { Pair } from '#test/simulator/pair/pair.ts';
import { runTrial, type Trial, UNAFFECTED } from '#test/simulator/pair/trial.ts';

const HARMLESS = { own: UNAFFECTED, others: UNAFFECTED };

async function passes(trial: Trial): Promise<void> {
  const { violation, log } = await runTrial(
    { ...trial, needs: { watchdog: 'ipmi_watchdog' } },
    AS_IN_THE_GUIDE,
    1,
    1,
  );
  expect(violation, log.join('\n')).toBeUndefined();
}

const statusOf = ({ world }: Pair, node: number): StatusDocument =>
  world.host(node).daemon?.status() as StatusDocument;
const codesOf = (pair: Pair, node: number): readonly string[] =>
  (statusOf(pair, node).conditions ?? [])
    .map(({ code }) => code)
    .filter((code) => code.startsWith('watchdog.'));
const conversions = (pair: Pair): number =>
  failoverTimeNotes(statusOf(pair, 1)).filter(({ text }) => text.includes('resets its host')).length;

test.each(FAULTS.filter(({ name }) => ['a kernel crashes', 'a BMC restarts'].includes(name)))(
  '$name',
  passes,
);

test('a BMC that stops accepting feedings is reported long before it resets its host', async () => {
  let codes: readonly string[] = [];
  await passes({
    name: 'a BMC hangs for 20 s',
    async inject(pair, node) {
      pair.world.apply({ kind: 'watchdog-latency', node, ms: 20_000 });
      await pair.run(3_000);
      codes = codesOf(pair, node);
      pair.world.apply({ kind: 'watchdog-latency', node, ms: 0 });
    },
    ...HARMLESS,
  });
  expect(codes).toEqual(['watchdog.blocked']);
});

test("doctor's steps convert the pair to <bmc_timer> without disturbing the client", async () => {
  const seen: unknown[] = [];
  const record = (pair: Pair): void => {
    const timers = statusOf(pair, 1).timing?.failover?.map(({ bmcWatchdog }) => bmcWatchdog !== 'no');
    seen.push([conversions(pair), NODES.flatMap((node) => codesOf(pair, node)), timers]);
  };
  await passes({
    name: 'conversion',
    async inject(pair, node) {
      const { world } = pair;
      const { watchdog: _, ...config } = world.config;
      record(pair);
      const text = configText({ ...config, bmcTimer: { device: '/dev/ipmi0' } });
      let state = '';
      await pair.until(
        'the edit',
        () => {
          const step = world.host(node).daemon?.rolling.applyConfig({ text, who: 'root', why: '' });
          void step?.then((result) => {
            state = result.state;
          });
          return state === 'done';
        },
        120_000,
      );
      // This is longer than the timeout of the watchdogs, which are still armed.
      await pair.run(70_000);
      record(pair);
      await OPERATIONS.find(({ name }) => name === 'reboot --all')?.inject(pair, node);
      record(pair);
      for (const id of NODES) world.apply({ kind: 'ipmi-latency', node: id, ms: 3_600_000 });
    },
    undo: ({ world }) => NODES.map((node) => world.apply({ kind: 'ipmi-latency', node, ms: 0 })),
    ...HARMLESS,
    off: 'both',
  });
  expect(seen).toEqual([
    [1, [], [true, true]],
    [0, ['watchdog.bmc-resets', 'watchdog.bmc-resets'], [true, true]],
    [0, [], [true, true]],
  ]);
});
