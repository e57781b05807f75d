/** After its own isolation, a node gives its peer time to reconnect. The pair has no direct cable and no guests on DRBD. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { isWhole, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE, pairXml } from '#test/simulator/pair/config.ts';
import { createSwitch, PORTS, type Port, type Switch } from '#test/simulator/pair/switch.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

interface Outage {
  readonly world: World;
  readonly lan: Switch;
}

interface Variant {
  readonly witness: boolean;
  readonly fast: boolean;
}

function create({ witness, fast }: Variant): Outage {
  const text = pairXml({ ...AS_IN_THE_GUIDE, cable: false, witness })
    .replaceAll(/<drbd [^>]*>/g, '')
    .replace('<heartbeat', fast ? '$&' : '$& fast_failover="no"');
  const world = createWorldFrom(readSimulationConfig(text, 'cluster.xml').config, 1);
  onTestFinished(() => world.end());
  return { world, lan: createSwitch(world) };
}

async function switchDown(variant: Variant, ms: number): Promise<Outage> {
  const { world, lan } = create(variant);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  await world.run(2_000);
  for (const port of PORTS) lan.set(port, 'down');
  await world.run(ms);
  return { world, lan };
}

function restore({ lan }: Outage, ...except: readonly Port[]): void {
  for (const port of PORTS) if (!except.includes(port)) lan.set(port, 'forwarding');
}

const explainsWait = (world: World, node: number): boolean =>
  statusOf(world, node).waits.some(({ what }) => what.includes('has 40 s to reconnect'));

describe.each([
  { witness: false, fast: true },
  { witness: false, fast: false },
  { witness: true, fast: true },
])('%j', (variant) => {
  // The shorter outage ends before the first turn of a node that is cut off.
  test.each([
    [100_000, 1],
    [100_000, 2],
    [35_000, 1],
  ])('after %i ms, node %i does not fence a peer whose port returns 30 s later', async (ms, first) => {
    const outage = await switchDown(variant, ms);
    const { world } = outage;
    const starts = [...world.services.starts];
    restore(outage, `host${3 - first}`);
    await world.run(30_000);
    expect(explainsWait(world, first)).toBe(true);
    restore(outage);
    await world.until('the nodes rejoin', () => isWhole(world), 5_000);
    await world.run(15_000);
    expect(world.power.powerCommands).toEqual([]);
    expect(world.services.starts).toEqual(starts);
  });

  test('exactly one node is fenced if the nodes do not reconnect', async () => {
    const outage = await switchDown(variant, 50_000);
    const { world } = outage;
    restore(outage);
    world.network.cut(1, 2, {});
    await world.run(39_000);
    expect(world.power.powerCommands).toEqual([]);
    await world.until('a fence', () => world.power.powerCommands.length > 0, 60_000);
    await world.run(10_000);
    expect(world.host(1).losses + world.host(2).losses).toBe(1);
  });

  test('the wait does not apply to a peer that is off', async () => {
    const outage = await switchDown(variant, 70_000);
    const { world } = outage;
    world.host(2).powerOff();
    restore(outage);
    // A device that has been unreachable must first report off for 30 s.
    await world.until('the fence', () => statusOf(world, 1).nodes[1]?.standing === 'fenced', 40_000);
  });
});

test.each([0, 750, 1_500, 2_250])(
  'a peer that returns %i ms into a polling interval is not fenced before it has opened its session',
  async (offset) => {
    const outage = await switchDown({ witness: true, fast: true }, 25_000);
    const { world } = outage;
    restore(outage, 'host2');
    await world.run(10_000 + offset);
    restore(outage);
    await world.until('the nodes rejoin', () => isWhole(world));
    expect(world.power.powerCommands).toEqual([]);
  },
);

test.each([8_000, 8_500, 9_000, 9_500])(
  'the wait applies if the first port returns after %i ms, just before the deadtime',
  async (ms) => {
    const outage = await switchDown({ witness: false, fast: true }, ms);
    const { world } = outage;
    restore(outage, 'host2');
    await world.run(30_000);
    expect(world.power.powerCommands).toEqual([]);
  },
);

test('a failure right after the nodes have rejoined is handled without delay', async () => {
  const outage = await switchDown({ witness: true, fast: false }, 30_000);
  const { world } = outage;
  restore(outage, 'host2');
  await world.run(5_000);
  restore(outage);
  await world.until('the nodes rejoin', () => isWhole(world));
  await world.run(2_000);
  world.apply({ kind: 'pause', node: 2, ms: 3_600_000 });
  await world.until('the fence', () => world.host(2).losses > 0, 15_000);
});

test('a node that has started before the switch does not fence a peer whose port returns later', async () => {
  const outage = create({ witness: true, fast: true });
  const { world, lan } = outage;
  for (const port of PORTS) lan.set(port, 'down');
  world.powerOnAll();
  await world.run(100_000);
  restore(outage, 'host2');
  await world.run(30_000);
  restore(outage);
  await world.until('everything runs', () => isWhole(world));
  expect(world.power.powerCommands).toEqual([]);
});

test('two of three nodes do not fence the third if its port returns 30 s later', async () => {
  const world = await runningCluster({ nodes: 3, services: [{ name: 'web' }] });
  onTestFinished(() => world.end());
  for (const node of [1, 2, 3]) world.apply({ kind: 'isolate', node });
  await world.run(40_000);
  world.apply({ kind: 'heal' });
  world.apply({ kind: 'isolate', node: 3 });
  await world.run(30_000);
  world.apply({ kind: 'heal' });
  await world.until('everything runs', () => isWhole(world));
  expect(world.power.powerCommands).toEqual([]);
});
