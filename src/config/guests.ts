/** Finds the service that contains a libvirt guest. */

import type { ClusterConfig, ResourceConfig, ServiceConfig } from './model.ts';
import { withDescendants } from './resources/order.ts';
import { findService } from './services/find.ts';

export interface KeptGuest {
  /** The service ID. */
  readonly service: string;
  readonly resource: ResourceConfig;
  /** The service's DRBD resources, by their drbdadm names. */
  readonly drbd: readonly string[];
  /** Paths of the logical volumes that the service activates. For a whole volume group, the path prefix. */
  readonly volumes: readonly string[];
}

/** Cached, because this is queried on every ledger change and a configuration is immutable. */
const known = new WeakMap<ClusterConfig['services'], ReadonlyMap<string, KeptGuest>>();

export function guestsOf({ services }: Pick<ClusterConfig, 'services'>): ReadonlyMap<string, KeptGuest> {
  return known.getOrInsertComputed(services, findGuests);
}

export function hasDefinitionFile({ resource: { attributes } }: KeptGuest): boolean {
  return (attributes['xmlfile'] ?? '') !== '' || (attributes['path'] ?? '') !== '';
}

export function serviceOfGuest(
  config: Pick<ClusterConfig, 'services'>,
  guest: string,
): ServiceConfig | undefined {
  return findService(config.services, guestsOf(config).get(guest)?.service ?? '');
}

function findGuests(services: ClusterConfig['services']): ReadonlyMap<string, KeptGuest> {
  const found = new Map<string, KeptGuest>();
  for (const { id, resources } of services) {
    const all = resources.flatMap(withDescendants);
    const drbd = drbdResourcesOf([{ resources }]);
    const volumes = volumesOf(all);
    for (const resource of all)
      if (resource.type === 'vm') found.set(resource.name, { service: id, resource, drbd, volumes });
  }
  return found;
}

/** The DRBD resources of the services, by their drbdadm names. */
export function drbdResourcesOf(services: readonly Pick<ServiceConfig, 'resources'>[]): readonly string[] {
  return services
    .flatMap(({ resources }) => resources.flatMap(withDescendants))
    .filter(({ type }) => type === 'drbd')
    .map(({ name, attributes }) => attributes['resource'] ?? name);
}

/** See KeptGuest.volumes. */
export function volumesOf(resources: readonly ResourceConfig[]): readonly string[] {
  return resources.filter(({ type }) => type === 'clvm' || type === 'lvm').flatMap(pathsOf);
}

/** Returns both device paths: /dev/GROUP/VOLUME, and /dev/mapper/GROUP-VOLUME with the dashes in each name doubled. */
function pathsOf({ name, attributes }: ResourceConfig): readonly string[] {
  const group = attributes['vg_name'] ?? name;
  const volume = attributes['lv_name'] ?? '';
  const mapped = [group, volume].map((part) => part.replaceAll('-', '--')).join('-');
  return [`/dev/${group}/${volume}`, `/dev/mapper/${mapped}`];
}
