/** Collects the requirements that a cluster.xml places on one node, for its services and for the cluster itself. */
import type { AgentRegistry } from '#src/agents/agent.ts';
import { placeOfNode } from '#src/config/address-conflicts.ts';
import type { DeviceUse } from '#src/config/fencing/fence-places.ts';
import { mayRunOn } from '#src/config/may-run.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { firstProgram } from './command-line.ts';
import { drbdUse } from './drbd/use.ts';
import { type LockspaceUse, lockspaceUses } from './lockspaces/use.ts';
import { placeIn, resourcePlaces } from './places.ts';
import type { HostItem, Requirement } from './requirements.ts';
import { mountPointsOf, type ResourceWant, wantsOf } from './resource-requirements.ts';

export interface File {
  /** `<cluster>` */
  readonly cluster: XmlElement;
  readonly config: ClusterConfig;
  /** Uses of fence devices in the file. */
  readonly uses: readonly DeviceUse[];
}

/** Matches physical disks, as opposed to devices that a volume manager creates. */
const DISK = /^\/dev\/(?:sd|vd|hd|xvd|nvme|mmcblk)[a-z0-9]+$/;
/** Resources that attach disks, and resources that create devices on top of disks. */
const BRINGS_DISKS = /iscsi|aoe|nvme|rbd|scsi/i;
const BRINGS_DEVICES = /lvm|drbd|raid|crypt|zfs|zpool|multipath|vdo/i;

/** `node` is a node ID. Paths and devices that exist only while a service runs on the node are omitted. */
export function collectRequirements(file: File, agents: AgentRegistry, node: number): readonly Requirement[] {
  const { cluster, config } = file;
  const services = config.services.filter((service) => mayRunOn(service, config, node));
  const placeOf = resourcePlaces(cluster, agents);
  const locked = lockspaceUses(config, agents);
  const ofServices = services.flatMap((service) =>
    startOrder(service).flatMap((resource) =>
      [...wantsOf(resource), ...lockspaceOf(locked.get(resource.id))].map(
        ({ thing, attributes }): Requirement => {
          const by = `${resource.type} "${resource.name}"`;
          const isKept = thing.kind === 'drbd' && resource.type === 'drbd';
          return {
            ...thing,
            ...(isKept && { use: drbdUse({ config, service, resource, node }, agents) }),
            by,
            resource: resource.id,
            service: service.instanceOf ?? service.id,
            place: placeOf(resource.id, ...attributes),
          };
        },
      ),
    ),
  );
  const brought = broughtBy(config.services.flatMap(startOrder));
  const all = [...ownAddresses(file, node), ...ofServices, ...ofCluster(file)].filter(
    (wanted) => !brought(wanted),
  );
  return [...new Map(all.map((wanted) => [JSON.stringify({ ...wanted, service: '' }), wanted])).values()];
}

function lockspaceOf(locks: LockspaceUse | undefined): readonly ResourceWant[] {
  return locks === undefined
    ? []
    : [{ thing: { kind: 'lockspace', locks }, attributes: ['device', 'vg_name'] }];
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

/** Whether a service mounts, activates or attaches the item, so that it exists only where the service runs. */
export function broughtBy(resources: readonly ResourceConfig[]): (wanted: HostItem) => boolean {
  const mounts = mountPointsOf(resources);
  const kinds = resources.map(({ type, name, attributes }) => {
    const program =
      type === 'systemd' || type === 'script' ? name : (attributes['agent'] ?? attributes['type']);
    return `${type} ${program ?? ''}`;
  });
  const disks = kinds.some((kind) => BRINGS_DISKS.test(kind));
  const devices = disks || kinds.some((kind) => BRINGS_DEVICES.test(kind));
  // LVM cannot read a DRBD device that is not Primary.
  const onDrbd = resources.some(({ type }) => type === 'drbd');
  return (wanted) => {
    if (wanted.kind === 'group') return onDrbd;
    if (!('path' in wanted) || wanted.kind === 'mountpoint') return false;
    if (wanted.kind === 'device') return DISK.test(wanted.path) ? disks : devices;
    return mounts.some((mount) => wanted.path === mount || wanted.path.startsWith(`${mount}/`));
  };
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
  const notify = inside('notify').flatMap((element): readonly Requirement[] => {
    const path = element.attributes.get('program')?.value.trim() ?? '';
    return path.startsWith('/')
      ? [{ kind: 'program', path, by: '<notify>', place: placeIn(element, 'program') }]
      : [];
  });
  const watchdog = inside('watchdog').flatMap((element): readonly Requirement[] => {
    const path = config.watchdog?.device;
    return path === undefined
      ? []
      : [{ kind: 'device', path, by: '<watchdog>', place: placeIn(element, 'device') }];
  });
  return [...health, ...notify, ...watchdog, ...uses.flatMap(passwordScripts)];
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
