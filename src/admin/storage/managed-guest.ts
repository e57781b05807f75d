/**
 * Changes a drive of a guest in cluster.xml. Every member stores the new definition before the running guest is changed,
 * so a failover at any moment keeps whatever the guest has used.
 */

import type { Millis } from '#src/base/ports.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { type DomainDisk, diskOf, parseDomain } from '#src/libvirt/domain-xml.ts';
import { type Cluster, fail, type Node } from './node.ts';
import { type Step, settled, waitFor } from './plan.ts';
import { requireOk } from './services.ts';
import { runningOn } from './tools/libvirt.ts';

export interface ManagedGuest {
  readonly name: string;
  readonly service: ServiceConfig;
  /** The nodes that may run the guest. */
  readonly nodes: readonly Node[];
  /** The definition for the next start. */
  readonly stored: string;
  /** The definition of the running guest; undefined if it is stopped. */
  readonly live: string | undefined;
}

export interface Drive extends DomainDisk {
  readonly bus: string;
  readonly element: XmlNode;
}

type Edit = (definition: string) => string;

interface Running {
  readonly node: Node;
  readonly live: string;
}

const SETTLE_MS: Millis = 300_000;
/** In these states, the guest may be about to run on another node, or with a definition that was read earlier. */
const IN_TRANSIT = ['uninitialized', 'starting', 'migrating', 'checking', 'stopping', 'recovering'];

export async function requireGuest(cluster: Cluster, name: string): Promise<ManagedGuest> {
  const { config, nodes } = cluster;
  const { definition: stored } = await storedDefinition(cluster, name);
  if (parseDomain(stored)?.type === 'xen')
    fail(`this command changes only KVM guests. For Xen, use: picket guest edit ${name}`);
  const service =
    config.services.find(({ id }) => id === guestsOf(config).get(name)?.service) ??
    fail(`there is no guest ${name} in cluster.xml`);
  const [running] = await runningCopies(nodes, name);
  const allowed = nodes.filter(({ id }) => mayRunOn(service, config, id));
  return { name, service, nodes: allowed, stored, live: running?.live };
}

export function drivesOf(definition = ''): readonly Drive[] {
  return find(readTree(definition), 'devices', 'disk').map((element) => ({
    ...diskOf(element),
    bus: find(element, 'target')[0]?.attributes['bus'] ?? '',
    element,
  }));
}

export function withDevice(definition: string, element: string): string {
  return definition.replace(/<\/devices>(?!.*<\/devices>)/s, (end) => `${element}\n${end}`);
}

/** Throws if the cluster would refuse the edit. Returns the definition with the addresses that libvirt would assign. */
export async function checkDefinition(
  { client, who }: Cluster,
  { name, stored }: ManagedGuest,
  edit: Edit,
): Promise<string> {
  const result = await client.guests.edit({
    name,
    who,
    text: edit(stored),
    skipValidate: true,
    dryRun: true,
  });
  requireOk(result);
  return result.definition;
}

/**
 * The edit applies to the newest definition, because the earlier steps can take hours. It is refused if a node could not
 * start the guest because of `path`.
 */
export function storeDefinition(
  cluster: Cluster,
  name: string,
  text: string,
  edit: Edit,
  path?: string,
): Step {
  const { client, who } = cluster;
  return {
    text,
    commits: true,
    run: () =>
      waitForGuest(cluster, name, async () => {
        const { definition, digest } = await storedDefinition(cluster, name);
        const command = { name, who, text: edit(definition), expect: digest, skipValidate: true };
        let result = await client.guests.edit({ ...command, dryRun: true });
        const obstacle = result.problems.find((problem) => path !== undefined && problem.includes(path));
        if (result.ok && obstacle !== undefined) fail(obstacle);
        if (result.ok) result = await client.guests.edit({ ...command, dryRun: false });
        if (result.code === 'AGAIN') return result.message;
        requireOk(result);
        return undefined;
      }),
  };
}

/** Returns where the guest runs now, which can differ from the plan. Waits for a start, stop or migration to finish. */
export async function findRunning(
  cluster: Cluster,
  { name, service }: ManagedGuest,
): Promise<Running | undefined> {
  let copies: readonly Running[] = [];
  await waitForGuest(cluster, name, async () => {
    const state = await stateOf(cluster, name);
    const advice = `see picket why ${service.id}`;
    if (IN_TRANSIT.includes(state)) return `${service.id} is still ${state}; ${advice}`;
    copies = await runningCopies(cluster.nodes, name);
    return copies.length > 1 ? `${name} is active on several nodes; ${advice}` : undefined;
  });
  return copies[0];
}

/** A migration may take hours, and picketd cancels it if it makes no progress. */
function waitForGuest(
  cluster: Cluster,
  name: string,
  obstacle: () => Promise<string | undefined>,
): Promise<void> {
  return waitFor(
    cluster.clock,
    SETTLE_MS,
    obstacle,
    async () => (await stateOf(cluster, name)) === 'migrating',
  );
}

async function stateOf({ client, config }: Cluster, name: string): Promise<string> {
  const service = guestsOf(config).get(name)?.service;
  return (await client.status()).services.find(({ id }) => id === service)?.state ?? '';
}

export async function storedDefinition(
  { client }: Cluster,
  name: string,
): Promise<{ readonly definition: string; readonly digest: string }> {
  const stored = await client.guests.definition(name);
  if (!stored.ok) fail(stored.message);
  return stored.obstacle === undefined ? stored : fail(stored.obstacle);
}

async function runningCopies(nodes: readonly Node[], name: string): Promise<readonly Running[]> {
  const hosts = await runningOn(nodes, name);
  return settled(
    hosts.map(async (node) => ({ node, live: await node.run(['virsh', 'dumpxml', '--domain', name]) })),
  );
}
