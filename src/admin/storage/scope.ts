/** Determines the nodes of a guest or disk. */
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';
import { splitWords } from '#src/config/reading/attribute-values.ts';
import { allowsNode, type Scope } from '#src/config/services/may-run.ts';
import type { Survey, SurveyedNode } from './designs/design.ts';
import { choosePool, findDisk, type Inventory } from './inventory.ts';
import { fail, namesOf } from './node.ts';
import { hostOf } from './tools/drbd.ts';
import { groupOn } from './tools/lvm.ts';

export interface Placement extends Scope {
  readonly pool?: string;
  /** The node for the second copy of a DRBD disk. */
  readonly peer?: string;
  readonly link?: string;
}

export function hasDomain({ domains }: ClusterConfig, name: string): boolean {
  return domains.some((one) => one.name.toLowerCase() === name.toLowerCase());
}

/** The online nodes that the scope allows. */
export function nodesIn({ config, nodes }: Survey, scope: Scope): readonly SurveyedNode[] {
  const { domain } = scope;
  if (domain !== undefined && !hasDomain(config, domain))
    fail(`cluster.xml has no failover domain ${domain}. Add it with: picket config edit`);
  return nodes.filter((node) => allowsNode(scope, config, node));
}

/** Like `nodesIn`, but throws unless the local node is one of them. */
export function localNodesIn(survey: Survey, scope: Scope): readonly SurveyedNode[] {
  const nodes = nodesIn(survey, scope);
  return nodes.includes(survey.local)
    ? nodes
    : fail(`run this command on one of the guest's nodes: ${namesOf(nodes)}`);
}

/**
 * Limits a new guest or disk to the nodes of its DRBD copies, if the request allows more than two. `disk` is the name of its
 * first disk, which may exist already.
 */
export function placed<Request extends Placement & Pick<GuestAddCommand, 'attributes'>>(
  inventory: Inventory,
  request: Request,
  disk?: string,
): Request {
  const { config, local } = inventory;
  const { peer, attributes } = request;
  const named = (name: string): string =>
    findNode(config.nodes, name)?.name ?? fail(`there is no node ${name}`);
  if (attributes?.['nodes']) {
    const nodes = splitWords(attributes['nodes']).map(named);
    if (peer !== undefined && !nodes.includes(named(peer))) fail(`--peer ${peer} is not listed in nodes`);
    return { ...request, nodes };
  }
  if (peer !== undefined && named(peer) === local.name) fail('--peer must name another node than this one');
  const allowed = config.nodes.filter((node) => allowsNode(request, config, node));
  if (peer !== undefined && !allowed.some(({ name }) => name === named(peer)))
    fail(`${peer} is not in the failover domain ${request.domain}`);
  if (allowed.length <= 2) return request;
  const existing = disk === undefined ? undefined : findDisk(inventory, disk);
  const { design, name: group } = existing ?? choosePool(inventory, request.pool);
  if (design !== 'drbd')
    return peer === undefined
      ? request
      : fail('--peer applies only to DRBD. To limit the guest, use --domain');

  const holdersOf = (definitions: SurveyedNode['definitions']): readonly string[] =>
    allowed.filter((node) => definitions.some((one) => hostOf(one, node))).map(({ name }) => name);
  const copies = holdersOf(
    inventory.nodes.flatMap(({ definitions }) => definitions).filter(({ name }) => name === existing?.name),
  );
  if (copies.length === 2 && (peer === undefined || copies.includes(named(peer))))
    return { ...request, nodes: copies };
  const equipped = nodesIn(inventory, request).filter((node) => groupOn(node, existing?.pool ?? group));
  const [chosen] = [
    peer === undefined ? [] : [named(peer)],
    holdersOf(local.definitions),
    equipped.map(({ name }) => name),
  ]
    .map((names) => names.filter((name) => name !== local.name))
    .filter((names) => names.length === 1);
  if (chosen === undefined)
    fail(
      `a DRBD disk has two copies, and one is on this node. Select the other node with --peer: ${listed(allowed.map(({ name }) => name).filter((name) => name !== local.name))}`,
    );
  return {
    ...request,
    nodes: allowed.map(({ name }) => name).filter((name) => [local.name, ...chosen].includes(name)),
  };
}
