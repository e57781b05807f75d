/** Simulated clusters in their initial state, and queries for scenarios. */

import type { CommandResult } from '#src/api/types/commands.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { stateShown } from '#src/resources/rules/stored-entry.ts';
import type { World as SimWorld } from '#src/sim/world.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

/** All hosts on, one view of all of them, every service running. */
export async function runningCluster(plan: ClusterPlan, seed = 1): Promise<World> {
  const world = createWorld(seed, plan);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  return world;
}

/** Whether every node is a member of one view and every enabled service is reported as started. */
export function isWhole(world: Pick<SimWorld, 'hosts'>): boolean {
  // Tests call this twenty times per simulated second, and building a status costs more than simulating that time.
  if (!world.hosts.every(({ daemon }) => daemon && mayBeWhole(daemon.core.state, world.hosts.length)))
    return false;
  return world.hosts.every(({ daemon }) => {
    const status = daemon?.status();
    return status?.view?.members.length === world.hosts.length && status.services.every(isSettled);
  });
}

function mayBeWhole({ view, config, ledger }: CoreState, nodes: number): boolean {
  return (
    view?.members.length === nodes &&
    config.services.every(({ id }) => {
      const entry = serviceEntry(ledger, id);
      return entry !== undefined && isSettled({ state: stateShown(entry) });
    })
  );
}

function isSettled({ state }: { readonly state: string }): boolean {
  return state === 'started' || state === 'disabled';
}

export function statusOf(world: Pick<SimWorld, 'host'>, node: number): StatusDocument {
  const status = world.host(node).daemon?.status();
  if (status === undefined) throw new Error(`node ${node} has no daemon now`);
  return status;
}

/** The status of a service on that node. */
export function serviceOn(
  world: Pick<SimWorld, 'host'>,
  node: number,
  service: string,
): StatusDocument['services'][number] {
  const found = statusOf(world, node).services.find(({ id }) => id === service);
  if (found === undefined) throw new Error(`there is no ${service}`);
  return found;
}

export function eventsOf(world: World, node: number): readonly ClusterEvent[] {
  const events = world.host(node).daemon?.events(0) ?? [];
  if (events instanceof Promise) throw new Error(`node ${node} is still reading its earlier events`);
  return events;
}

/** The names of the events about any of these subjects, in the order in which the node emitted them. */
export function simulation(
  world: World,
  node: number,
  about: { node?: string; service?: string },
): readonly string[] {
  const concerns = (event: ClusterEvent): boolean =>
    (about.node !== undefined && event.node === about.node) ||
    (about.service !== undefined && event.service === about.service);
  return eventsOf(world, node)
    .filter(concerns)
    .map(({ name }) => name);
}

/** Advances time until the command returns. */
export async function asked<T>(
  world: Pick<World, 'until'>,
  command: Promise<T> | undefined,
  within = 120_000,
): Promise<T> {
  if (command === undefined) throw new Error('there is no daemon to ask');
  let result: { readonly value: T } | undefined;
  void command.then((value) => {
    result = { value };
  });
  await world.until('the command has its result', () => result !== undefined, within);
  return (result as unknown as { readonly value: T }).value;
}

/** An operator confirms on node `at` that `node` is down. */
export function confirmDown(world: World, at: number, node: string): Promise<CommandResult> {
  return asked(world, world.host(at).daemon?.confirmDown({ node, who: 'root' }));
}

/** A domain that prefers the nodes in that order. */
export function prefers(
  name: string,
  ...nodes: readonly number[]
): NonNullable<ClusterPlan['domains']>[number] {
  const members = nodes.map((node, index) => ({ node, priority: index + 1 }));
  return { name, ordered: true, restricted: false, nofailback: false, members };
}
