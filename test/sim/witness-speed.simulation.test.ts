/** On the reference pair, a witness removes the fence delay and adds no wait, whichever host fails. */
import { describe, expect, test } from 'vitest';
import type { Millis } from '#src/base/ports.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { AS_IN_THE_GUIDE, NODES, type Wiring } from '#test/simulator/pair/config.ts';
import { createPair } from '#test/simulator/pair/pair.ts';

const DEADTIME_MS = 10_000;
/** The witness's round trip and its write to disk, and the jitter of the simulated devices. */
const VOTE_MS = 150;

const crash = (node: number): Action => ({ kind: 'pause', node, ms: 3_600_000 });
const powerOff = (node: number): Action => ({ kind: 'power-off', node });

/** The times from the failure to the survivor's verdict, and to its power-off command. */
async function failover(
  wiring: Partial<Wiring>,
  fault: Action,
): Promise<{ verdict: Millis; command: Millis }> {
  const pair = createPair({ ...AS_IN_THE_GUIDE, ...wiring }, 1);
  await pair.start();
  const { world } = pair;
  const began = world.now;
  const timeOf = (name: string): Millis =>
    (world.events.find(({ at, text }) => at >= began && text.startsWith(name))?.at ?? Infinity) - began;
  world.apply(fault);
  await pair.until('a power-off command', () => timeOf('fence.shot') < Infinity, 30_000);
  world.end();
  return { verdict: timeOf('peer.dead'), command: timeOf('fence.shot') };
}

// Host 1 is the coordinator and has the higher fencing priority.
describe.each(NODES)('host %i', (node) => {
  test.each([
    ['is powered off', powerOff, 2_000],
    ['crashes with evidence', crash, 3_000],
  ])('%s', async (_, fault, limit) => {
    const { verdict, command } = await failover({ witness: true }, fault(node));
    expect(command).toBeLessThan(limit);
    expect(command - verdict).toBeLessThan(VOTE_MS);
  });

  test('crashes without evidence', async () => {
    const { command } = await failover({ witness: true, watchdog: 'none' }, crash(node));
    expect(command).toBeLessThan(DEADTIME_MS + VOTE_MS);
  });

  test('is not fenced if it loses all links for 8 s', async () => {
    const { world, start, run, until, isReady } = createPair({ ...AS_IN_THE_GUIDE, witness: true }, node);
    const client = await start();
    world.apply({ kind: 'isolate', node });
    world.apply({ kind: 'witness', node, up: false });
    await run(8_000);
    world.apply({ kind: 'heal' });
    world.apply({ kind: 'witness', node, up: true });
    await run(30_000);
    await until('"Failover ready"', isReady, 60_000);
    expect(world.power.powerCommands).toEqual([]);
    expect(client.guests().map(({ boots }) => boots)).toEqual([0, 0]);
  });
});
