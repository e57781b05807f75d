/** The reference pair changes between the two-node rule and a witness, with the edits of `picket witness`. */
import { expect, test } from 'vitest';
import { addWitness, removeSelfFencing, removeWitness } from '#src/admin/setup/edit-witness.ts';
import { valid } from '#src/apps/cli/shared/ask.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE, NODES, pairXml } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { operate } from './steps.ts';

const WIRING = { ...AS_IN_THE_GUIDE, witness: true, watchdog: 'fallback' } as const;
const parsed = (text: string): ClusterConfig => readSimulationConfig(text, 'cluster.xml').config;
const START = pairXml(WIRING);
const WITHOUT_SELF = valid(removeSelfFencing(START, parsed(START))).text;
const TWO_NODE = valid(removeWitness(WITHOUT_SELF, parsed(WITHOUT_SELF), '10.20.0.254')).text;
/** A pair that has never had a witness has no watchdog either. */
const PLAIN = TWO_NODE.replace('<watchdog/>', '');
const witnessed = (text: string): string =>
  valid(addWitness(text, parsed(text), parsed(START).quorum.witness?.host ?? '', true)).text;

/** The operator is killed after `steps` steps. */
async function apply({ world }: Pair, text: string, steps?: number): Promise<void> {
  const command = { text: configText(parsed(text)), who: 'root', why: '' };
  const [result] = await operate(
    world,
    [{ at: 1, request: ({ rolling }) => rolling.applyConfig(command) }],
    steps,
  );
  expect(result).toMatchObject({ state: steps === undefined ? 'done' : 'progress' });
}

async function started(seed: number): Promise<Pair> {
  const pair = createPair(WIRING, seed);
  await pair.start();
  return pair;
}

/** The reboots release the watchdogs. */
async function withoutWitness(seed: number): Promise<Pair> {
  const pair = await started(seed);
  await apply(pair, WITHOUT_SELF);
  await apply(pair, PLAIN);
  for (const node of NODES) pair.setBootTime(node, 2_000);
  await pair.until('the readiness', pair.isReady, 60_000);
  pair.world.apply({ kind: 'reboot-all', node: 1 });
  await pair.until(
    'the reboots',
    () => pair.world.host(1).daemon?.status().rollingReboot?.state === 'done',
    600_000,
  );
  await pair.until('the readiness', pair.isReady, 120_000);
  return pair;
}

/** Returns a check that no guest was stopped or moved, and no host lost power, since this call. */
function watchGuests({ world, run }: Pair): () => Promise<void> {
  const state = () => ({
    losses: world.hosts.map(({ losses }) => losses),
    guests: statusOf(world, 1).services.map(({ state, owner, since }) => ({ state, owner, since })),
  });
  const before = state();
  return async () => {
    await run(40_000);
    expect(state()).toEqual(before);
  };
}

function guestsRunOn({ world, until }: Pair, node: number): Promise<void> {
  const isThere = (): boolean => world.config.services.every(({ id }) => `${world.where(id)}` === `${node}`);
  return until('the failover', isThere, 90_000);
}

test.each(NODES)(
  'after an interrupted addition, the guests survive the pulled cords of node %i',
  async (node) => {
    const pair = await withoutWitness(node);
    const undisturbed = watchGuests(pair);
    await apply(pair, witnessed(PLAIN), 1 + node);
    await undisturbed();
    await apply(pair, witnessed(PLAIN));
    await undisturbed();
    pair.world.apply({ kind: 'device', node, mode: 'shares-power' });
    pair.world.apply({ kind: 'power-off', node });
    await guestsRunOn(pair, 3 - node);
  },
);

test.each([
  { port: 'forwarding', steps: 2 },
  { port: 'down', steps: 2 },
  { port: 'down', steps: 3 },
] as const)(
  'a witness whose port is $port is removed and replaced, with a pause after $steps steps',
  async ({ port, steps }) => {
    const pair = await started(steps);
    const undisturbed = watchGuests(pair);
    pair.lan.set('witness', port);
    await undisturbed();
    await apply(pair, WITHOUT_SELF);
    await apply(pair, TWO_NODE, steps);
    await undisturbed();
    await apply(pair, TWO_NODE);
    await undisturbed();
    pair.lan.set('witness', 'forwarding');
    await apply(pair, witnessed(TWO_NODE));
    await undisturbed();
    for (const { fencing } of statusOf(pair.world, 1).nodes) expect(fencing?.powerLoss?.survives).toBe('yes');
  },
);

test.each([1, 2, 3, 4])(
  'a split while only one daemon uses the witness leaves one host with all guests (seed %i)',
  async (seed) => {
    const pair = seed % 2 === 0 ? await withoutWitness(seed) : await started(seed);
    if (seed % 2 === 1) await apply(pair, WITHOUT_SELF);
    await apply(pair, seed % 2 === 0 ? witnessed(PLAIN) : TWO_NODE, 2);
    await pair.run(20_000);
    const { world } = pair;
    const before = world.hosts.map(({ losses }) => losses);
    for (const node of NODES) pair.setBootTime(node, 300_000);
    world.apply({ kind: 'split', groups: [[1], [2]] });
    await pair.run(60_000);
    const survivors = world.hosts.filter(({ losses }, index) => losses === before[index]);
    expect(survivors).toHaveLength(1);
    await guestsRunOn(pair, survivors[0]?.id ?? 0);
  },
);

test('a witness that was added with self-fencing is removed again without a reset', async () => {
  const pair = await withoutWitness(1);
  const undisturbed = watchGuests(pair);
  await apply(pair, witnessed(PLAIN));
  await undisturbed();
  await apply(pair, WITHOUT_SELF);
  await apply(pair, TWO_NODE);
  await undisturbed();
});
