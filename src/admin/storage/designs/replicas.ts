/** Matches each DRBD resource with its backing volumes on the nodes. */
import type { DrbdResource } from '#src/base/ports.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { type DrbdDefinition, type DrbdVolume, hasCopy } from '#src/drbd/definitions.ts';
import { DISK_BUSY, describeHolders } from '#src/drbd/holders.ts';
import { type Cluster, fail, type Node } from '../node.ts';
import { onEach, type Step, settled, waitFor } from '../plan.ts';
import { copyProblem, hostOf, statusOf } from '../tools/drbd.ts';
import type { Volume } from '../tools/lvm.ts';
import { type SurveyedNode, servicesWith } from './design.ts';

/** A node that should have a copy of a resource. */
export interface Copy extends SurveyedNode {
  readonly status: DrbdResource | undefined;
  /** `volume` is undefined if the backing device is missing or is not a logical volume. */
  readonly parts: readonly (DrbdVolume & { readonly volume: Volume | undefined })[];
}

export interface Resource {
  readonly name: string;
  readonly copies: readonly Copy[];
  /** The number of copies in the definition, or 0 if there is no definition. */
  readonly expected: number;
}

export interface Replicated extends Resource {
  readonly definition: DrbdDefinition;
}

export const CONNECT_MS = 90_000;

export function replicatedResources(nodes: readonly SurveyedNode[]): readonly Replicated[] {
  const definitions = new Map(
    nodes.flatMap((node) => node.definitions.map((one) => [one.name, one] as const)),
  );
  return [...definitions].map(([name, definition]) => {
    const copies = nodes.flatMap((node): readonly Copy[] => {
      const host = hostOf(node.definitions.find((one) => one.name === name) ?? definition, node);
      if (host === undefined || !hasCopy(host)) return [];
      const parts = host.volumes.map((part) => ({
        ...part,
        volume: node.volumes.find(({ paths }) => paths.includes(part.disk)),
      }));
      return [{ ...node, parts, status: node.resources.find((one) => one.name === name) }];
    });
    return { name, definition, copies, expected: definition.hosts.filter(hasCopy).length };
  });
}

export function requireResource(nodes: readonly SurveyedNode[], name: string): Replicated {
  return (
    replicatedResources(nodes).find((one) => one.name === name) ??
    fail(`there is no DRBD resource ${name}; see picket disk list`)
  );
}

export function isDrbdResource(name: string): (resource: ResourceConfig) => boolean {
  return ({ type, attributes }) =>
    (type === 'drbd' ? attributes['resource'] : attributes['drbd_resource']) === name;
}

/** One entry for each node and logical volume. */
export function backed(copies: readonly Copy[]): readonly (Copy & { readonly volume: Volume })[] {
  return copies.flatMap((copy) =>
    copy.parts.flatMap(({ volume }) => (volume === undefined ? [] : [{ ...copy, volume }])),
  );
}

export function servicesOf({ config }: Cluster, name: string): readonly ServiceConfig[] {
  return servicesWith(config, isDrbdResource(name));
}

export function minorsOf({ parts }: Copy): readonly number[] {
  return parts.map(({ minor }) => minor);
}

export function withCurrentStatus(copies: readonly Copy[], name: string): Promise<readonly Copy[]> {
  return settled(copies.map(async (copy) => ({ ...copy, status: await statusOf(copy, name) })));
}

/** Describes the worst copy, or returns undefined if all copies are connected and up to date. */
export function replicationProblem(copies: readonly Pick<Copy, 'name' | 'status'>[]): string | undefined {
  const problems = copies.flatMap(({ name, status }) => {
    const problem = copyProblem(status);
    return problem === undefined ? [] : [{ name, problem }];
  });
  const worst = problems.find(({ problem }) => problem !== 'disconnected') ?? problems[0];
  return worst && `${worst.problem} on ${worst.name}`;
}

/** picketd also adjusts the resources in cluster.xml, and drbdadm fails if one of its actions has just been done. */
export async function adjust(node: Node, name: string): Promise<void> {
  const command = ['drbdadm', 'adjust', name];
  for (let retries = 0; retries < 3; retries++) if ((await node.attempt(command)).code === 0) return;
  await node.run(command).catch(async (error: unknown) => {
    if (!DISK_BUSY.test(String(error))) throw error;
    const holders = await describeHolders(
      async (file, args) => (await node.attempt([file, ...args])).stdout,
      name,
    );
    if (holders === undefined) throw error;
    fail(`on ${node.name}, ${holders}`);
  });
}

export function bringUp(nodes: readonly Node[], name: string): readonly Step[] {
  return onEach(nodes, `Bring up DRBD ${name}`, (node) => adjust(node, name));
}

/** udev opens a device briefly after each write, during which DRBD refuses to demote it. */
export function demote({ clock }: Cluster, node: Node, name: string): Promise<void> {
  return waitFor(clock, 30_000, async () =>
    (await node.attempt(['drbdadm', 'secondary', name])).code === 0
      ? undefined
      : `cannot demote DRBD ${name} on ${node.name}, because it is in use`,
  );
}
