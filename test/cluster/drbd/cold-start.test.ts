/** Both hosts boot together. Their copies become usable at slightly different times, which must not decide the placement. */
import { expect, onTestFinished, test } from 'vitest';
import { AS_IN_THE_GUIDE, NODES, pairXml, RECOMMENDED, type Wiring } from '#test/simulator/pair/config.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Each guest prefers the node with its own number, and does not fail back. */
function bootPair(wiring: Wiring, seed: number): World {
  const domains = NODES.map(
    (id) => `<failoverdomain name="prefer${id}" ordered="1" nofailback="1">
      <failoverdomainnode name="node${id}" priority="1"/><failoverdomainnode name="node${3 - id}" priority="2"/>
    </failoverdomain>`,
  );
  const xml = pairXml(wiring)
    .replace(/<rm [^>]*>/, `$&<failoverdomains>${domains.join('')}</failoverdomains>`)
    .replace(/<service name="guest(\d)"/g, '$& domain="prefer$1"');
  const world = createWorldFrom(readSimulationConfig(xml, 'cluster.xml').config, seed);
  onTestFinished(() => world.end());
  world.powerOnAll();
  return world;
}

async function placement(world: World): Promise<readonly number[]> {
  const owners = () => world.config.services.flatMap(({ id }) => world.where(id));
  await world.until('both guests run', () => owners().length === 2, 40_000);
  return owners();
}

test.each([1, 2, 3, 4])('each guest starts on its preferred host (seed %i)', async (seed) => {
  for (const wiring of [RECOMMENDED, AS_IN_THE_GUIDE])
    expect(await placement(bootPair(wiring, seed))).toEqual([1, 2]);
});

test.each([
  { resync: 'short', percent: 0, owners: [1, 2] },
  { resync: 'long', percent: -10_000, owners: [1, 1] },
])('with a $resync resync of node2, the guests start on $owners', async ({ percent, owners }) => {
  const world = bootPair(RECOMMENDED, 1);
  const { devices } = world.drbd;
  for (const { sides } of devices) {
    Object.assign(sides[0], { disk: 'UpToDate', peerOutdated: true, diverged: true });
    sides[1].disk = 'Outdated';
  }
  await world.until('both resyncs', () => devices.every(({ resync }) => resync !== undefined), 20_000);
  for (const device of devices) device.resync = percent;
  expect(await placement(world)).toEqual(owners);
});
