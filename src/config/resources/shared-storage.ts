/**
 * Checks the requirements of shared storage. The cluster name must be valid in a lock table. Every node needs a fence
 * method, because the other nodes block until a lost node is confirmed off. With DRBD, every fence method must power
 * off the node.
 */
import type { AgentRegistry } from '#src/config/agent.ts';
import { attributePlace, type XmlElement } from '#src/config/xml/element.ts';
import { keepsPower } from '../fencing/storage-agents.ts';
import type { ClusterConfig, ResourceConfig } from '../model.ts';
import { parseFlag } from '../reading/attribute-values.ts';
import type { Problems } from '../reading/problems.ts';
import { withDescendants } from './order.ts';

export interface SharedStorageInput {
  readonly cluster: XmlElement;
  readonly config: Pick<ClusterConfig, 'name' | 'nodes' | 'services' | 'fencing'>;
  readonly agents: AgentRegistry;
  /** Reports an error in a file that is about to be applied, but only a warning in the active configuration. */
  readonly report: Problems['error'];
}

/** Names that mkfs.gfs2 and tunegfs2 accept. */
const LONGEST = 32;
const FITS = new RegExp(`^[A-Za-z0-9_-]{1,${LONGEST}}$`);

export function checkSharedStorage({ cluster, config, agents, report }: SharedStorageInput): void {
  const all = config.services.flatMap(({ resources }) => resources.flatMap(withDescendants));
  const locked = all.find(({ type, attributes }) => agents.find(type)?.hasLockspace?.(attributes) === true);
  const { name, nodes, fencing } = config;
  if (locked !== undefined && name !== '' && !FITS.test(name)) {
    const near = name.replaceAll(/[^A-Za-z0-9_-]/g, '-').slice(0, LONGEST);
    report(
      attributePlace(cluster, 'name'),
      `<cluster>: name "${name}" is not valid in the lock table that ${labelOf(locked)} requires`,
      `use at most ${LONGEST} letters, digits, - and _, such as name="${near}"`,
    );
  }
  checkDrbdFences({ cluster, config, agents, report }, all);
  const shared = locked ?? all.find(isSharedDrbd);
  // Without allow_none such a node is an error anyway.
  const bare = fencing.allowNone && nodes.length > 1 && nodes.find(({ fence }) => fence.length === 0);
  if (shared === undefined || !bare) return;
  const daemon = cluster.children.find(({ attributes }) => attributes.has('allow_none')) ?? cluster;
  report(
    attributePlace(daemon, 'allow_none'),
    `<fence_daemon>: allow_none is unsafe with shared storage: if node "${bare.name}" is lost, ${labelOf(shared)} blocks on all nodes`,
    'add <fence><method ...> to each node that has none',
  );
}

/**
 * Picket reports a fenced peer to DRBD as powered off. A peer that was only cut off from the SAN keeps running, and
 * would still treat its copy as current.
 */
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
      `node "${name}": method "${method.name}" leaves the node running, so its outdated copy of ${labelOf(drbd)} could be used later`,
      'add a device that powers off the node to that method, or remove the method',
    );
  }
}

export function isSharedDrbd({ type, attributes }: ResourceConfig): boolean {
  return type === 'drbd' && parseFlag(attributes['shared'] ?? '') === true;
}

function labelOf({ type, name }: ResourceConfig): string {
  return `${type} "${name}"`;
}
