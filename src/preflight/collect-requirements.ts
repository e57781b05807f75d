/** Collects the requirements that a cluster.xml places on one node, for its services and for the cluster itself. */
import { placeOfNode } from '#src/config/addresses/conflicts.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { SENDMAIL } from '#src/config/alert-targets.ts';
import type { DeviceUse } from '#src/config/fencing/fence-places.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { firstProgram } from './command-line.ts';
import { drbdUse } from './drbd/use.ts';
import { type LockspaceUse, lockspaceUses } from './lockspaces/use.ts';
import { type PlaceOf, placeIn, resourcePlaces, WHOLE_FILE } from './places.ts';
import { mayProvideAnything, resourcesBefore } from './provided.ts';
import { belongsToHost, broughtBy, mayAddRoute, networkOf } from './provided-items.ts';
import type { Requirement } from './requirements.ts';
import { mountPointsOf, type ResourceWant, wantsOf } from './resource-requirements.ts';

export interface File {
  /** `<cluster>` */
  readonly cluster: XmlElement;
  readonly config: ClusterConfig;
  /** Uses of fence devices in the file. */
  readonly uses: readonly DeviceUse[];
}

/** `node` is a node ID. Paths and devices that exist only while a service runs on the node are omitted. */
export function collectRequirements(file: File, agents: AgentRegistry, node: number): readonly Requirement[] {
  const isBrought = broughtBy(file.config.services.flatMap(startOrder));
  return [
    ...ownAddresses(file, node),
    ...file.config.services.flatMap(
      serviceRequirements(file.config, agents, node, resourcePlaces(file.cluster, agents)),
    ),
    ...ofCluster(file).filter((one) => !isBrought(one)),
  ];
}

/** Returns the function that lists what a service requires of the node. The periodic check has no use for positions. */
export function serviceRequirements(
  config: ClusterConfig,
  agents: AgentRegistry,
  node: number,
  placeOf: PlaceOf = () => WHOLE_FILE,
): (service: ServiceConfig) => readonly Requirement[] {
  const resources = config.services.flatMap(startOrder);
  const isBrought = broughtBy(resources);
  const mounts = mountPointsOf(resources);
  const locked = lockspaceUses(config, agents);
  return (service) => {
    if (!mayRunOn(service, config, node)) return [];
    const before = resourcesBefore(service, config);
    const hasMounts = mountPointsOf([...before, ...startOrder(service)]).length > 0;
    let anything = before.some(mayProvideAnything);
    let mayHaveRoute = before.some(mayAddRoute);
    return startOrder(service).flatMap((resource) => {
      const networks = (mayHaveRoute ? [] : networkOf(resource)).map((item) => ({
        item,
        attributes: ['address'],
      }));
      const own = [...wantsOf(resource), ...networks, ...lockspaceOf(locked.get(resource.id))]
        .filter(({ item }) => !isBrought(item))
        .map(
          ({ item, attributes }): Requirement => ({
            ...item,
            ...(item.kind === 'drbd' &&
              resource.type === 'drbd' && { use: drbdUse({ config, service, resource, node }, agents) }),
            ...(item.kind === 'unit' && { provided: { mounts, anything } }),
            by: `${resource.type} "${resource.name}"`,
            resource: resource.id,
            service: service.id,
            place: placeOf(resource.id, ...attributes),
            mayBeProvided: anything && !belongsToHost(item),
            mayDangle: anything || hasMounts,
          }),
        );
      anything ||= mayProvideAnything(resource);
      mayHaveRoute ||= mayAddRoute(resource);
      return own;
    });
  };
}

function lockspaceOf(locks: LockspaceUse | undefined): readonly ResourceWant[] {
  return locks === undefined
    ? []
    : [{ item: { kind: 'lockspace', locks }, attributes: ['device', 'vg_name'] }];
}

function ownAddresses({ cluster, config }: File, node: number): readonly Requirement[] {
  const { name, addresses } = config.nodes.find(({ id }) => id === node) ?? { name: '', addresses: [] };
  return (
    addresses
      // Any address in the loopback network is usable without configuration.
      .filter(({ ip }) => !ip.startsWith('127.'))
      .map(({ ip }) => ({ kind: 'address', ip, by: `node "${name}"`, place: placeOfNode(cluster, ip, name) }))
  );
}

function ofCluster({ cluster, config, uses }: File): readonly Requirement[] {
  const inside = (name: string): readonly XmlElement[] =>
    cluster.children.flatMap((child) =>
      child.name === name
        ? [child]
        : child.name === 'rm'
          ? child.children.filter((one) => one.name === name)
          : [],
    );
  const health = config.health.flatMap(({ name, kind, target }): readonly Requirement[] => {
    const element =
      inside('health').find(({ attributes }) => attributes.get('name')?.value.trim() === name) ?? cluster;
    const about = { by: `health "${name}"`, place: placeIn(element, kind) };
    if (kind === 'carrier') return [{ ...about, kind: 'interface', name: target }];
    return kind === 'script' ? [{ ...about, kind: 'program', path: target }] : [];
  });
  const notify = [...inside('notify'), ...inside('alert')].flatMap((element): readonly Requirement[] => {
    const by = `<${element.name}>`;
    if (element.attributes.get('mail')?.value.trim())
      return [{ kind: 'program', path: SENDMAIL, by, place: placeIn(element, 'mail') }];
    const path = element.attributes.get('program')?.value.trim() ?? '';
    return path.startsWith('/') ? [{ kind: 'program', path, by, place: placeIn(element, 'program') }] : [];
  });
  const watchdog = inside('watchdog').flatMap((element): readonly Requirement[] => {
    const path = config.watchdog?.device;
    return path === undefined
      ? []
      : [{ kind: 'device', path, by: '<watchdog>', place: placeIn(element, 'device') }];
  });
  const bridges = (config.skipNetworkProbes ?? []).map((name): Requirement => {
    const by = 'skip_network_probes';
    return { kind: 'bridge', name, by, place: placeIn(inside('rm')[0] ?? cluster, by) };
  });
  return [...health, ...bridges, ...notify, ...watchdog, ...uses.flatMap(passwordScripts)];
}

/** Password scripts are required on every node, because any node may run the fence agent. */
function passwordScripts({ template, element, device }: DeviceUse): readonly Requirement[] {
  return [template, element].flatMap((place) =>
    [...place.attributes.values()].flatMap(({ name, value, at }): readonly Requirement[] => {
      const path = /pass(?:wd|word)[_-]script$/.test(name) ? firstProgram(value) : undefined;
      if (path === undefined) return [];
      return [{ kind: 'program', path, by: `fencedevice "${device.name}"`, place: { at, path: place.path } }];
    }),
  );
}
