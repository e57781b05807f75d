/** Simulated clusters with guests, for tests of maintenance operations. */
import { expect } from 'vitest';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asked, runningCluster, statusOf } from './cluster.ts';

type Service = ClusterPlan['services'][number];

export function guest(name: string, attributes: Readonly<Record<string, string>> = {}): Service {
  return {
    name,
    resources: [{ ...RESOURCE_DEFAULTS, type: 'simguest', name, id: `simguest:${name}`, attributes }],
  };
}

/** The DRBD resource has the name of the guest. */
export function guestOnDrbd(name: string): Service {
  const disk = {
    ...RESOURCE_DEFAULTS,
    type: 'drbd',
    name,
    id: `drbd:${name}`,
    attributes: { name, resource: name },
  };
  return { name, resources: [disk, ...(guest(name).resources ?? [])] };
}

/** The nodes on which the services really run, in the order of cluster.xml. */
export function places(world: World): string {
  return world.config.services.map(({ id }) => world.where(id).join('+')).join(' ');
}

export function waitsOn(world: World, node: number): string {
  return statusOf(world, node)
    .waits.map(({ what }) => what)
    .join('\n');
}

export function expectNoRestart(world: World): void {
  expect(world.services.starts).toHaveLength(world.config.services.length);
}

/** Two nodes with one guest on DRBD each. Node 1 is the coordinator. */
export async function guestOnEachNode(): Promise<World> {
  const world = await runningCluster({ nodes: 2, services: [guestOnDrbd('a'), guestOnDrbd('b')] });
  await asked(world, world.host(1).daemon?.service({ verb: 'migrate', service: 'service:b', node: 'node2' }));
  expect(places(world)).toBe('1 2');
  return world;
}

export function powerLosses(world: World): readonly number[] {
  return world.hosts.map(({ losses }) => losses);
}
