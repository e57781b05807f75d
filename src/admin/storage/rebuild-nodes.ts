/** Updates the nodes of the services in cluster.xml when their DRBD copies change. */
import { attributesOf, escaped } from '#src/base/xml/attributes.ts';
import { editCluster, insertionAfter } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit as TextEdit } from '#src/base/xml/version.ts';
import { serviceNodeEdits } from '#src/config/edit/service-nodes.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { isSameNode } from '#src/config/node-names.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { nodesWithCopies } from '#src/preflight/drbd/copy-nodes.ts';
import { type CopyHolders, resourcesOf } from '#src/preflight/drbd/stranded-copies.ts';
import type { Cluster } from './node.ts';
import type { Step } from './plan.ts';
import type { Named } from './replacement-survey.ts';
import { applyEdit, type Edit } from './services.ts';

export interface NodesChange {
  /** The services that get a copy on `fresh`. */
  readonly services: readonly ServiceConfig[];
  /** The copies of all resources after this change. */
  readonly holders: readonly CopyHolders[];
  readonly fresh: Named;
  /** The node whose place `fresh` takes, also in the failover domains. */
  readonly old?: Named;
  /** The failover domains that get `fresh`. The default is those of the services. */
  readonly domains?: readonly string[];
}

/** Returns no step if cluster.xml already allows the new node, and excludes the old one. */
export function nodesSteps(cluster: Cluster, change: NodesChange): readonly Step[] {
  const { config } = cluster;
  const { services, fresh, old } = change;
  // A list of one node is an operator's choice, and does not follow from the copies.
  const outdated = services.filter((service) =>
    old === undefined
      ? service.nodes !== undefined && service.nodes.length > 1 && !service.nodes.includes(fresh.name)
      : mayRunOn(service, config, old.id),
  );
  if (outdated.length === 0) return [];
  const what = `${idsOf(outdated).join(', ')} on ${fresh.name}${old === undefined ? '' : ` instead of ${old.name}`}`;
  return [allowance(cluster, what, { ...change, services: outdated })];
}

/** Admits the new node to the services and domains that list the old one, unless moving `change.services` does that. */
export function remainingNodesSteps(cluster: Cluster, change: NodesChange & { old: Named }): readonly Step[] {
  const { config } = cluster;
  const { fresh, old } = change;
  const services = config.services.filter(
    (one) =>
      resourcesOf([one]).length === 0 && one.nodes?.includes(old.name) && !one.nodes.includes(fresh.name),
  );
  const moved = change.services.filter((service) => mayRunOn(service, config, old.id));
  const domains = config.domains.flatMap(({ name, members }) => {
    const has = ({ id }: Named): boolean => members.some(({ node }) => node === id);
    return has(old) && !has(fresh) && !moved.some(({ domain }) => domain === name) ? name : [];
  });
  const names = [...idsOf(services), ...domains.map((name) => `the failover domain ${name}`)];
  if (names.length === 0) return [];
  return [allowance(cluster, `${names.join(', ')} on ${fresh.name}`, { ...change, services, domains })];
}

function idsOf(services: readonly ServiceConfig[]): readonly string[] {
  return [...new Set(services.map(({ id, instanceOf = id }) => instanceOf))];
}

function allowance(cluster: Cluster, what: string, change: NodesChange): Step {
  const edit = nodesEdit(cluster.config, change);
  return { text: `Allow ${what} in cluster.xml`, run: () => applyEdit(cluster, `allow ${what}`, edit) };
}

export function nodesEdit(config: ClusterConfig, change: NodesChange): Edit {
  const { services, holders, fresh, old } = change;
  const domains = change.domains ?? services.flatMap(({ domain }) => (old && domain) ?? []);
  // A wider domain must not admit the new node for the services whose copies have not moved yet.
  const affected = config.services.filter(
    (one) => services.includes(one) || (domains.includes(one.domain ?? '') && resourcesOf([one]).length > 0),
  );
  const isListed = ({ nodes }: ServiceConfig, name: string): boolean =>
    nodes === undefined ||
    nodes.includes(name) ||
    (name === fresh.name && (!old || nodes.includes(old.name)));
  const wanted = new Map(
    affected.map((service) => [
      service.instanceOf ?? service.id,
      nodesWithCopies(config, resourcesOf([service]), holders).filter((name) => isListed(service, name)),
    ]),
  );
  return (text) =>
    editCluster(text, (body, places) => [
      ...serviceNodeEdits(body, places, wanted, config.nodes),
      ...places
        .filter(
          (place) =>
            place.name === 'failoverdomain' &&
            domains.includes(attributesOf(body, place)['name']?.trim() ?? ''),
        )
        .flatMap((domain) => (old === undefined ? [] : memberEdit(body, places, domain, fresh, old))),
    ]);
}

function memberEdit(
  text: string,
  places: readonly ElementPlace[],
  domain: ElementPlace,
  fresh: Named,
  old: Named,
): readonly TextEdit[] {
  const memberOf = ({ name }: Named): ElementPlace | undefined =>
    places.find(
      (place) =>
        place.start > domain.start &&
        place.start < domain.after &&
        isSameNode(attributesOf(text, place)['name'] ?? '', name),
    );
  const model = memberOf(old);
  if (model === undefined || memberOf(fresh) !== undefined) return [];
  const { priority } = attributesOf(text, model);
  const rank = priority === undefined ? '' : ` priority="${escaped(priority)}"`;
  return [insertionAfter(text, model, [`<failoverdomainnode name="${escaped(fresh.name)}"${rank}/>`])];
}
