/** Converts the resources and constraints of a CIB to `<rm>`. */
import { arrange, type Leaf } from '../resource-tree.ts';
import type { XmlText } from '../xml-text.ts';
import { convertPrimitive } from './agents.ts';
import type { Cluster } from './cluster.ts';
import { type Links, linkServices } from './dependencies.ts';
import { idOf, type Report } from './document.ts';
import { formServices, type Member, type Service } from './grouping.ts';
import { type HealthSource, healthSourceOf } from './health.ts';
import type { Location } from './locations.ts';
import { createNames } from './names.ts';
import { operationsOf } from './operations.ts';
import { completeOrders } from './orders.ts';
import { type Domain, placementOf, recoveryOf } from './policy.ts';
import { readRelations } from './relations.ts';
import type { Primitive, Resources } from './resources.ts';

export interface ServiceOptions {
  readonly health: ReadonlyMap<Primitive, HealthSource>;
  readonly locations: ReadonlyMap<Primitive, Location>;
  /** See Conversion. */
  readonly definitions: ReadonlyMap<string, string>;
  /** See recoveryOf. */
  readonly canFence: boolean;
}

export function readHealth({ report }: Cluster, { primitives }: Resources): ServiceOptions['health'] {
  const nameOf = createNames<Primitive>();
  return new Map(
    primitives.flatMap((primitive) => {
      const source = healthSourceOf(primitive, nameOf(primitive, primitive.id), report);
      return source === undefined ? [] : [[primitive, source] as const];
    }),
  );
}

export function convertServices(
  cluster: Cluster,
  resources: Resources,
  { health, locations, definitions, canFence }: ServiceOptions,
): XmlText {
  const { report } = cluster;
  const resourceName = createNames<Primitive>();
  const members = new Map<Primitive, Member>();
  for (const [primitive, location] of locations) {
    const isResource = primitive.agent.class !== 'stonith' && !health.has(primitive);
    const operations = (isResource && report.attempt(() => operationsOf(primitive, cluster))) || [];
    const conversion = {
      primitive,
      name: resourceName(primitive, primitive.id),
      operations,
      cluster,
      definitions,
    };
    members.set(primitive, {
      ...location,
      primitive,
      operations,
      leaf: isResource ? report.attempt(() => convertPrimitive(conversion)) : undefined,
    });
  }
  refuseSharedAddresses([...members.values()], report);
  const kept = [...members.values()].flatMap(({ primitive, leaf }) => (leaf === undefined ? [] : primitive));
  const relations = completeOrders(kept, readRelations(cluster, resources), report);
  const services = linkServices(formServices(cluster, members, relations), relations, report);
  const writer = createWriter(cluster, canFence);
  const elements = [...services].flatMap(
    ([service, links]) => report.attempt(() => writer.service(service, links)) ?? [],
  );
  return {
    name: 'rm',
    children: [...writer.domains(), ...[...health.values()].flatMap(({ check }) => check ?? []), ...elements],
  };
}

function refuseSharedAddresses(members: readonly Member[], report: Report): void {
  const addresses = members.filter(({ leaf }) => leaf?.type === 'ip').map(({ primitive }) => primitive);
  for (const [first, ...others] of Map.groupBy(addresses, ({ parameters }) => parameters.get('ip')).values())
    for (const { element } of others)
      report.refuse(element, `${first?.id} uses the same address. Remove one of them`);
}

function leavesOf({ members }: Service): readonly Leaf[] {
  return members.flatMap(({ leaf }) => leaf ?? []);
}

/** The guest, if the service contains nothing else. */
function soleGuest(service: Service): Leaf | undefined {
  const [first, second] = leavesOf(service);
  return first?.type === 'vm' && second === undefined ? first : undefined;
}

function createWriter(cluster: Cluster, canFence: boolean) {
  const [serviceName, groupName, domainName] = [
    createNames<Service>(),
    createNames<string>(),
    createNames<string>(),
  ];
  const domains = new Map<string, Domain>();
  const nameOf = (service: Service): string => serviceName(service, service.main.id);
  const togetherName = createNames<Service>();
  const idOfService = (service: Service): string => {
    const guest = soleGuest(service);
    return guest === undefined ? `service:${nameOf(service)}` : `vm:${guest.attributes?.['name']}`;
  };

  function nameOfDomain(domain: Domain): string {
    const { restricted, ranks } = domain;
    const name = domainName(
      JSON.stringify(domain),
      [restricted ? 'only' : 'prefer', ...(restricted ? ranks : ranks.slice(0, -1)).flat()].join('-'),
    );
    domains.set(name, domain);
    return name;
  }

  return {
    service(service: Service, links: Links): XmlText {
      const { depend, isSoft, together, apart } = links;
      const { domain, failsBack } = placementOf(service, links, cluster);
      const list = (names: readonly string[]): string | undefined =>
        [...new Set(names)].join(' ') || undefined;
      const settings = {
        instances: service.everywhere ? 'all' : undefined,
        autostart: service.stopped ? 'no' : undefined,
        domain: domain && nameOfDomain(domain),
        auto_failback: failsBack ? 'on' : undefined,
        depend: list(depend.map(idOfService)),
        depend_mode: isSoft ? 'soft' : undefined,
        keep_together: together && togetherName(together, idOf(together.main.group ?? together.main.element)),
        yields_to: list(links.yieldsTo.map(idOfService)),
        keep_apart: list(
          apart.map((pair) => groupName(pair.map(idOfService).sort().join(), pair.map(nameOf).join('-'))),
        ),
        needs: list(
          service.members.flatMap(({ needs }) =>
            [...needs].flatMap(({ check }) => check?.attributes?.['name'] ?? []),
          ),
        ),
        ...recoveryOf(service, links, cluster, canFence),
      };
      const guest = soleGuest(service);
      if (guest !== undefined) return { ...guest, attributes: { ...guest.attributes, ...settings } };
      return {
        name: 'service',
        attributes: { name: nameOf(service), ...settings },
        children: arrange(leavesOf(service)),
      };
    },
    domains(): readonly XmlText[] {
      const children = [...domains].map(([name, { restricted, ranks }]) => ({
        name: 'failoverdomain',
        attributes: {
          name,
          ordered: ranks.length > 1 ? '1' : undefined,
          restricted: restricted ? '1' : undefined,
        },
        children: ranks.flatMap((nodes, index) =>
          nodes.map((node) => ({
            name: 'failoverdomainnode',
            attributes: { name: node, priority: ranks.length > 1 ? String(index + 1) : undefined },
          })),
        ),
      }));
      return children.length === 0 ? [] : [{ name: 'failoverdomains', children }];
    },
  };
}
