/**
 * Storage that several nodes use at once asks something of the whole file: a cluster's name that fits into a lock table, and a fence
 * method for every node, since all others wait until a lost one is off. For DRBD each method has to take the power.
 */
import type { AgentRegistry } from '#src/agents/agent.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { parseFlag } from './attribute-values.ts';
import { keepsPower } from './fencing/storage-agents.ts';
import type { ClusterConfig, ResourceConfig } from './model.ts';
import { withDescendants } from './order.ts';
import type { Problems } from './problems.ts';

export interface SharedStorageInput {
  readonly cluster: XmlElement;
  readonly config: Pick<ClusterConfig, 'name' | 'nodes' | 'services' | 'fencing'>;
  readonly agents: AgentRegistry;
  /** Reports a problem: an error in a new file, a warning in one that is in force. */
  readonly report: Problems['error'];
}

/** Names that mkfs.gfs2 and tunegfs2 take. */
const LONGEST = 32;
const FITS = new RegExp(`^[A-Za-z0-9_-]{1,${LONGEST}}$`);

export function checkSharedStorage({ cluster, config, agents, report }: SharedStorageInput): void {
  const all = config.services.flatMap(({ resources }) => resources.flatMap(withDescendants));
  const locked = all.find(({ type, attributes }) => agents.find(type)?.hasLockspace?.(attributes) === true);
  const { name, nodes, fencing } = config;
  if (locked !== undefined && name !== '' && !FITS.test(name)) {
    const near = name.replaceAll(/[^A-Za-z0-9_-]/g, '-').slice(0, LONGEST);
    report(
      { at: cluster.attributes.get('name')?.at ?? cluster.at, path: cluster.path },
      `<cluster>: name "${name}" can't be in a lock table, which ${words(locked)} needs`,
      `such as name="${near}": letters, digits, - and _, at most ${LONGEST}`,
    );
  }
  checkDrbdFences({ cluster, config, agents, report }, all);
  const shared = locked ?? all.find(isSharedDrbd);
  // Without allow_none such a node is an error anyway.
  const bare = fencing.allowNone && nodes.length > 1 && nodes.find(({ fence }) => fence.length === 0);
  if (shared === undefined || !bare) return;
  const daemon = cluster.children.find(({ attributes }) => attributes.has('allow_none')) ?? cluster;
  report(
    { at: daemon.attributes.get('allow_none')?.at ?? daemon.at, path: daemon.path },
    `<fence_daemon>: allow_none is not for shared storage: when node "${bare.name}" is lost, ${words(shared)} stands still on all nodes`,
    'add <fence><method ...> to each node that has none',
  );
}

/** DRBD is told that a fenced peer is off: one that only lost its SAN keeps a copy that it takes for up to date. */
function checkDrbdFences(
  { cluster, config, report }: SharedStorageInput,
  all: readonly ResourceConfig[],
): void {
  const drbd = all.find(({ type }) => type === 'drbd');
  if (drbd === undefined) return;
  const listed = cluster.children.flatMap(({ name, children }) => (name === 'clusternodes' ? children : []));
  for (const { name, fence } of config.nodes) {
    const method = fence.find(keepsPower);
    if (method === undefined) continue;
    report(
      listed.find(({ attributes }) => attributes.get('name')?.value === name) ?? cluster,
      `node "${name}": method "${method.name}" leaves it running, and its copy of ${words(drbd)} could be used later with old data`,
      'add a device that switches the node off to that method, or remove the method',
    );
  }
}

function isSharedDrbd({ type, attributes }: ResourceConfig): boolean {
  return type === 'drbd' && parseFlag(attributes['shared'] ?? '') === true;
}

function words({ type, name }: ResourceConfig): string {
  return `${type} "${name}"`;
}
