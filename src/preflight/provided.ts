/** Determines what the services themselves provide, which a host therefore lacks while they run elsewhere. */
import { IP } from '#src/agents/mapped/addresses.ts';
import { parametersOf } from '#src/agents/mapped/mapped-type.ts';
import { drbdResourcesOf, guestsOf, serviceOfGuest, volumesOf } from '#src/config/guests.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mountPointsOf } from './resource-requirements.ts';

/**
 * What exists only where the guest's service runs: its logical volumes (see KeptGuest) and everything below the
 * directories, and its IP addresses. `anything` means that the service may create any file or interface.
 */
export type Provided =
  | {
      readonly volumes: readonly string[];
      readonly directories: readonly string[];
      readonly addresses?: readonly string[];
    }
  | 'anything';

/** What the guest's service, and those that it depends on, set up before the guest starts. */
export function providedFor(config: ClusterConfig, guest: string): Provided {
  const kept = guestsOf(config).get(guest);
  const service = serviceOfGuest(config, guest);
  if (service === undefined) return 'anything';
  const own = startOrder(service);
  const others = resourcesBefore(service, config);
  const earlier = own.slice(
    0,
    own.findIndex(({ type, name }) => type === 'vm' && name === guest),
  );
  if ([...others, ...earlier].some(mayProvideAnything)) return 'anything';
  const hasDevices = others.some(({ type }) => ['lvm', 'clvm'].includes(type));
  return {
    volumes: kept?.volumes ?? [],
    directories: [...mountPointsOf([...others, ...own]), ...(hasDevices ? ['/dev'] : [])],
    addresses: [...others, ...own].flatMap(({ type, name, attributes }) =>
      type === 'ip' ? (parametersOf(IP, attributes, name)['ip'] ?? []) : [],
    ),
  };
}

/** The storage that the guest's service and its dependencies are known to provide on any node. */
export function storageFor(
  config: ClusterConfig,
  guest: string,
): Readonly<Record<'volumes' | 'directories' | 'drbd', readonly string[]>> {
  const service = config.services.find(({ id }) => id === guestsOf(config).get(guest)?.service);
  const resources = service ? [...resourcesBefore(service, config), ...startOrder(service)] : [];
  return {
    volumes: volumesOf(resources),
    directories: mountPointsOf(resources),
    drbd: [...new Set(drbdResourcesOf([{ resources }]))],
  };
}

/** The resources of the services that `service` depends on, directly or indirectly. */
export function resourcesBefore(
  service: ServiceConfig,
  { services }: ClusterConfig,
): readonly ResourceConfig[] {
  const found = new Set([service]);
  for (const { depend } of found)
    for (const other of depend.length === 0 ? [] : services) if (depend.includes(other.id)) found.add(other);
  return [...found].slice(1).flatMap(startOrder);
}

/** Whether Picket cannot determine which files, devices or interfaces the resource creates. */
export function mayProvideAnything(resource: ResourceConfig): boolean {
  return (
    ['script', 'systemd', 'process', 'ocf'].includes(resource.type) && mountPointsOf([resource]).length === 0
  );
}

/** Whether the path is valid on this host while the guest's service runs elsewhere. */
export function isHostPath(path: string, provided: Provided): boolean {
  return (
    provided !== 'anything' &&
    !provided.directories.some((one) => `${path}/`.startsWith(`${one}/`)) &&
    !provided.volumes.some((one) => isOnVolume(one, path))
  );
}

/** `volume` is the path of a logical volume, or the path prefix of a whole volume group. */
export function isOnVolume(volume: string, path: string): boolean {
  if (path === volume) return true;
  // Device mapper doubles the dashes in a name, so a second dash means a different group with a longer name.
  return /[/-]$/.test(volume) && path.startsWith(volume) && path[volume.length] !== '-';
}
