/** Finds the service that holds a guest of libvirt. Pure. */
import type { ClusterConfig, ResourceConfig } from './model.ts';
import { withDescendants } from './order.ts';

export interface KeptGuest {
  /** The id of its service. */
  readonly service: string;
  readonly resource: ResourceConfig;
  /** DRBD resources of its service, as drbdadm calls them. */
  readonly drbd: readonly string[];
  /** Paths of logical volumes that only its service makes visible on a host; of a whole group, their beginning. */
  readonly volumes: readonly string[];
}

/** Answers already given: each change of the ledger asks, and a configuration never changes. */
const known = new WeakMap<ClusterConfig['services'], ReadonlyMap<string, KeptGuest>>();

export function guestsOf({ services }: Pick<ClusterConfig, 'services'>): ReadonlyMap<string, KeptGuest> {
  const guests = known.get(services) ?? findGuests(services);
  known.set(services, guests);
  return guests;
}

function findGuests(services: ClusterConfig['services']): ReadonlyMap<string, KeptGuest> {
  const found = new Map<string, KeptGuest>();
  for (const { id, resources } of services) {
    const all = resources.flatMap(withDescendants);
    const drbd = all
      .filter(({ type }) => type === 'drbd')
      .map(({ name, attributes }) => attributes['resource'] ?? name);
    const volumes = all.filter(({ type }) => type === 'clvm' || type === 'lvm').flatMap(pathsOf);
    for (const resource of all)
      if (resource.type === 'vm') found.set(resource.name, { service: id, resource, drbd, volumes });
  }
  return found;
}

/** As /dev has them: by group and volume, and by device mapper, which doubles each dash of a name. */
function pathsOf({ name, attributes }: ResourceConfig): readonly string[] {
  const group = attributes['vg_name'] ?? name;
  const volume = attributes['lv_name'] ?? '';
  const mapped = [group, volume].map((part) => part.replaceAll('-', '--')).join('-');
  return [`/dev/${group}/${volume}`, `/dev/mapper/${mapped}`];
}
