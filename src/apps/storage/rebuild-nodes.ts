/** Updates the nodes of the services in cluster.xml when their DRBD copies change. */
import { serviceNodeEdits } from '#src/config/edit/service-nodes.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { isSameNode } from '#src/config/node-names.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { attributesOf, escaped } from '#src/config/xml/attributes.ts';
import { editCluster, insertionAfter, type Edit as TextEdit } from '#src/config/xml/edit.ts';
import type { ElementPlace } from '#src/config/xml/places.ts';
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
}

/** Returns no step if cluster.xml already allows the new node, and excludes the old one. */
export function nodesSteps(cluster: Cluster, change: NodesChange): readonly Step[] {
  const { config } = cluster;
  const { services, fresh, old } = change;
  const outdated = services.filter((service) =>
    old === undefined
      ? service.nodes?.includes(fresh.name) === false
      : !mayRunOn(service, config, fresh.id) || mayRunOn(service, config, old.id),
  );
  if (outdated.length === 0) return [];
  const ids = [...new Set(outdated.map(({ id, instanceOf = id }) => instanceOf))].join(', ');
  const what = `${ids} on ${fresh.name}${old === undefined ? '' : ` instead of ${old.name}`}`;
  const edit = nodesEdit(config, { ...change, services: outdated });
  return [{ text: `Allow ${what} in cluster.xml`, run: () => applyEdit(cluster, `allow ${what}`, edit) }];
}

export function nodesEdit(config: ClusterConfig, { services, holders, fresh, old }: NodesChange): Edit {
  const domains = services.flatMap(({ domain }) => (old && domain) ?? []);
  // A wider domain must not admit the new node for the services whose copies have not moved yet.
  const affected = config.services.filter(
    (one) => services.includes(one) || domains.includes(one.domain ?? ''),
  );
  const wanted = new Map(
    affected
      .filter((service) => resourcesOf([service]).length > 0)
      .map((service) => [
        service.instanceOf ?? service.id,
        nodesWithCopies(config, resourcesOf([service]), holders),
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
