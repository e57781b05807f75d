/**
 * Both nodes are alive and reach both BMCs, but lose each other's heartbeats, so both try to fence. In every round, exactly
 * one node survives and runs everything, its peer rejoins, and no service ever runs twice.
 */

import { expect, test } from 'vitest';
import { type Events, followEvents } from '#test/lab/control.ts';
import { labMissing } from '#test/lab/lab.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { withContext } from '#test/runner/deadline.ts';
import { ifThorough, sample, thorough } from '#test/runner/full-length.ts';
import { IPMI, IPMILAN, powerOrders } from '../support/fence-fixture.ts';
import { overlaps } from '../support/witnessed.ts';
import { type Cut, createDuel, type Duel, type Owners } from './duel.ts';

const missing = await labMissing();

/** The node with the higher fencing priority in each round: n1, n2, n1 (lower ID), n2, n1 (lower ID). */
const WEIGHTS: readonly Owners[] = [
  { a: 'n1', b: 'n1' },
  { a: 'n2', b: 'n2' },
  { a: 'n1', b: 'n2' },
  { a: 'n2', b: 'n2' },
  { a: 'n2', b: 'n1' },
];
/** The two directions of a link do not always fail at the same time. */
const CUTS: readonly Cut[] = [
  {},
  { first: 'n1', by: 100 },
  {},
  { first: 'n2', by: 300 },
  { first: 'n1', by: 600 },
  {},
  { first: 'n2', by: 900 },
];

/** Picket assumes 5 s. On a machine that runs all tests, the simulated BMC takes up to 3 s longer than configured. */
const SLOW_BMC_S = thorough ? 4 : 2;

const at = <T>(list: readonly T[], index: number): T => list[index % list.length] as T;

/**
 * Runs at least `rounds` rounds, and asserts that each node survived one. A node that stalls misses its turn despite its
 * priority, so more rounds may be needed. `late` is the power-off delay of both BMCs, in seconds, in the first round.
 */
async function runRounds(duel: Duel, rounds: number, late: number): Promise<void> {
  const survivors = new Set<string>();
  for (let round = 0; round < rounds + (survivors.size < 2 ? WEIGHTS.length : 0); round += 1) {
    const [owners, how] = [at(WEIGHTS, round), at(CUTS, round)];
    await duel.place(owners);
    const slow = round === 0 && late > 0 ? { off: late } : {};
    for (const node of duel.lab.nodes) await duel.lab.setSlow(node, slow);
    const since = Date.now();
    const what = `round ${round + 1}, ${JSON.stringify({ ...owners, ...how })}`;
    const outcome = await duel.cut(how).catch((cause: unknown) => {
      throw withContext(what, cause);
    });
    const { survivor, loser } = outcome;
    await duel.heal(outcome);
    // No power command reached the survivor before the loser rejoined.
    const log = await duel.lab.powerLog(survivor);
    expect(
      log.filter((one) => one.at >= since),
      what,
    ).toEqual([]);
    expect(await powerOrders(duel.lab, survivor, since), what).toEqual([]);
    expect((await powerOrders(duel.lab, loser, since)).at(0), what).toBe('set power 0');
    const fate = (await duel.lab.powerLog(loser)).filter((one) => one.at >= since);
    // A command that was acknowledged too late is repeated.
    expect(fate.map((one) => one.what).join(' '), what).toMatch(/^(off )+boot$/);
    expect(overlaps(await duel.runs()), what).toEqual([]);
    survivors.add(survivor);
  }
  // If one node always won, the fencing priorities would be untested.
  expect(survivors).toEqual(new Set(['n1', 'n2']));
}

/** Kills n1 while it has the higher fencing priority. Returns the names of n2's first fence events once n1 has rejoined. */
async function fenceDeadPeer(duel: Duel, n2: Events): Promise<readonly string[]> {
  await duel.place({ a: 'n1', b: 'n1' });
  const killed = await duel.lab.kill('n1');
  // If n2 stalls and misses its turn, the next one begins about 30 s later.
  await n2.wait('the fence', ({ name, at }) => name === 'fence.succeeded' && at >= killed, 90_000);
  await duel.together();
  const names = n2.seen.map(({ name }) => name).filter((name) => name.startsWith('fence.'));
  return names.slice(names.lastIndexOf('fence.started')).slice(0, 4);
}

/** With an immediate power-off, the fence delay keeps its minimum in every round. */
const SHORTEST_TURNS = {
  ...IPMI,
  delay: 'minimal',
  fenceDaemon: '<fence_daemon fence_loop_limit="0"/>',
  rounds: 20,
  late: 0,
};

const REDFISH = {
  ...SHORTEST_TURNS,
  agent: 'fence_redfish_builtin',
  delay: 'computed',
  rounds: 10,
  late: SLOW_BMC_S,
};

const DUELS = [
  {
    ...IPMILAN,
    delay: 'computed',
    fenceDaemon: '<fence_daemon fence_loop_limit="0"/>',
    rounds: 20,
    late: 0,
  },
  {
    ...IPMI,
    delay: 'computed',
    fenceDaemon: '<fence_daemon fence_loop_limit="0"/>',
    rounds: thorough ? 20 : 3,
    late: SLOW_BMC_S,
  },
  {
    ...IPMILAN,
    delay: 'of 4 s',
    fenceDaemon: '<fence_daemon fence_delay="4" fence_loop_limit="0"/>',
    rounds: 10,
    late: 0,
  },
  SHORTEST_TURNS,
  REDFISH,
];

// These run concurrently because they mostly wait, and because real hosts are not idle either.
test.skipIf(missing).concurrent.each(sample(DUELS, DUELS.length, 1))(
  '$rounds times, fence_delay $delay, $agent: exactly one survives',
  {
    timeout: 900_000,
  },
  async ({ agent, fenceDaemon, rounds, late }) => {
    const protocols = agent === REDFISH.agent ? 'redfish' : 'ipmi';
    const duel = await createDuel({ fence: { agent }, fenceDaemon }, { protocols });
    try {
      await runRounds(duel, rounds, late);
    } catch (error) {
      console.error(await duel.logs());
      throw error;
    } finally {
      await duel.destroy();
    }
  },
);

// This runs alone, because a BMC that competes with the other duels is so slow that its node withdraws the timer.
ifThorough(test.skipIf(missing))(
  'with readable BMC timers, the fence delay applies to a live peer and is skipped for a dead one',
  { timeout: 900_000 },
  async () => {
    const duel = await createDuel({ fence: { agent: IPMI.agent }, bmcTimer: true });
    const { lab } = duel;
    let events: Events | undefined;
    try {
      events = followEvents(await lab.inside('n2', SOCKET));
      let names: readonly string[] = [];
      // The delay is rightly kept if n2 or the BMC stalls for a second during the reading.
      for (let attempt = 0; attempt < 3 && !names.includes('fence.delay-skipped'); attempt += 1)
        names = await fenceDeadPeer(duel, events);
      expect(names).toEqual(['fence.started', 'fence.waiting', 'fence.delay-skipped', 'fence.shot']);
      await runRounds(duel, 20, SLOW_BMC_S);
    } catch (error) {
      console.error(await duel.logs());
      throw error;
    } finally {
      events?.close();
      await duel.destroy();
    }
  },
);
