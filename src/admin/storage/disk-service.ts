/**
 * Adds a disk to the service of an existing guest. If the new resource failed to start, picketd would restart the whole
 * service, so its requirements are checked first.
 */
import { addDisk } from '#src/config/edit/add-disk.ts';
import { diskElements } from '#src/config/edit/add-guest.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Disk, DiskHandle } from './designs/design.ts';
import { requireResource } from './designs/replicas.ts';
import type { Inventory } from './inventory.ts';
import type { ManagedGuest } from './managed-guest.ts';
import { type Cluster, fail, namesOf } from './node.ts';
import type { Step } from './plan.ts';
import { applyEdit, checkEdit } from './services.ts';

/** Returns no step if the service already has everything that the disk requires. */
export async function planServiceDisk(
  cluster: Cluster,
  { name, service }: ManagedGuest,
  { path, service: { drbd = [], volumes = [], attributes } }: DiskHandle,
): Promise<readonly Step[]> {
  const kept = guestsOf(cluster.config).get(name);
  const elements = diskElements(
    drbd.filter((one) => kept?.drbd.includes(one) !== true),
    volumes.filter((one) => kept?.volumes.includes(`/dev/${one}`) !== true),
  );
  const storage = attributes?.['depend'];
  const isStorage = (id: string): boolean => id === storage || id.startsWith(`${storage}@`);
  const depend = service.depend.some(isStorage) ? undefined : storage;
  if (elements.length === 0 && depend === undefined) return [];
  if (elements.length > 0 && service.kind === 'vm')
    fail(
      `${path} must be activated by a <service>, but ${service.id} is a standalone <vm>. Use a disk on GFS2, or first move the <vm> into a <service> with picket config edit, which restarts the guest`,
    );
  if (depend !== undefined && service.dependMode === 'soft')
    fail(
      `${name} would require ${depend} on its own node, but ${service.id} has depend_mode="soft". Remove that attribute with: picket config edit`,
    );

  async function requireStorage(): Promise<void> {
    const { services } = await cluster.client.status();
    const owner = services.find(({ id }) => id === service.id)?.owner ?? undefined;
    if (storage === undefined || owner === undefined) return;
    if (!services.some((one) => isStorage(one.id) && one.owner === owner && one.state === 'started'))
      fail(`${storage} is not running on ${owner}, which runs ${name}; see picket why ${storage}`);
  }

  const edit = (text: string) => addDisk(text, name, { elements, depend });
  await requireStorage();
  await checkEdit(cluster, edit);
  return [
    {
      text: `Add ${elements.length > 0 ? path : `a dependency on ${depend}`} to ${service.id} in cluster.xml`,
      async run() {
        await requireStorage();
        await applyEdit(cluster, `${path} was attached to ${name}`, edit);
      },
    },
  ];
}

/** Throws unless each of the guest's nodes could activate the disk. `isPlugged` means that the running guest has it. */
export function requireActivatable(
  { nodes }: Inventory,
  guest: ManagedGuest,
  disk: Disk,
  isPlugged: boolean,
): void {
  const { name, design, openOn, problem, activation } = disk;
  if (startOrder(guest.service).some(disk.isUsedBy)) return;
  if (problem !== undefined && activation.length === 0)
    fail(`disk ${name} is ${problem}. Restore its replication first`);
  if (design === 'drbd') {
    const { copies } = requireResource(nodes, name);
    const lacking = guest.nodes.filter(
      (node) => !copies.some(({ id }) => id === node.id) || !disk.pathsOn(node).includes(disk.path),
    );
    if (lacking.length > 0)
      fail(
        `${guest.name} may run on ${namesOf(lacking)}, where disk ${name} is not available as ${disk.path}. Correct the DRBD resource, or set nodes on the guest's service`,
      );
  }
  if (isPlugged) return;
  const holder = nodes.find(({ volumes }) =>
    volumes.some(({ id, isActive }) => isActive && disk.service.volumes?.includes(id)),
  );
  const node = openOn ?? holder?.name;
  const release = design === 'drbd' ? `drbdadm secondary ${name}` : `lvchange --activate n ${disk.path}`;
  if (node !== undefined) fail(`disk ${name} is in use on ${node}. Stop using it, and run there: ${release}`);
}
