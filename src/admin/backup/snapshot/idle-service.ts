/**
 * Keeps the DRBD resources of the inactive set in a disabled service. picketd brings up only the resources in cluster.xml
 * after a reboot, and only for those can a survivor prove that its copy is current (S6). In the guest's own service, a
 * fault of these disks would prevent its failover.
 */
import { removeService } from '#src/admin/setup/remove-service.ts';
import { type Disk, hasTag, OWNED } from '#src/admin/storage/designs/design.ts';
import { stemOf } from '#src/admin/storage/disk-names.ts';
import { digestOf } from '#src/admin/storage/guest-disks.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import type { Step } from '#src/admin/storage/plan.ts';
import { applyEdit, type Edit } from '#src/admin/storage/services.ts';
import { sameJson } from '#src/base/json.ts';
import { escaped } from '#src/base/xml/attributes.ts';
import { editCluster } from '#src/base/xml/edit.ts';
import { listed } from '#src/conditions/format.ts';
import { addToRm, diskElements } from '#src/config/edit/add-guest.ts';
import { SNAPSHOT_SERVICE } from '#src/config/edit/held-guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Scope } from '#src/config/services/may-run.ts';

export function idleService(guest: string): string {
  const stem = stemOf(guest);
  return SNAPSHOT_SERVICE + (stem === guest ? guest : `${stem}-${digestOf([guest]).slice(0, 6)}`);
}

/** A resource that an operator has created stays in the guest's service, with its attributes. */
export function idleResources(disks: readonly Disk[]): readonly string[] {
  return disks.filter((disk) => hasTag(disk, OWNED)).flatMap(({ service }) => service.drbd ?? []);
}

/** Leaves exactly these resources in the service, or removes it if there are none. */
export function idleEdit(guest: string, resources: readonly string[], { domain, nodes }: Scope): Edit {
  const id = idleService(guest);
  const limits = Object.entries({ domain, nodes: nodes?.join(' ') }).flatMap(([key, value]) =>
    value === undefined ? [] : ` ${key}="${escaped(value)}"`,
  );
  return (text) => {
    const without = removeService(text, id);
    if (resources.length === 0) return 'problem' in without ? editCluster(text, () => []) : without;
    return addToRm('problem' in without ? text : without.text, [
      `<service name="${id.slice('service:'.length)}" autostart="0"${limits.join('')}>`,
      ...diskElements(resources.toSorted()).map((line) => `  ${line}`),
      '</service>',
    ]);
  };
}

/** Returns no step if `idleEdit` would change nothing. */
export function idleSteps(
  cluster: Cluster,
  guest: string,
  resources: readonly string[],
  scope: Scope = {},
): readonly Step[] {
  const id = idleService(guest);
  const service = cluster.config.services.find((one) => one.id === id);
  const present = service === undefined ? [] : startOrder(service);
  if (present.some(({ type }) => type !== 'drbd'))
    fail(`${id} is reserved for the disks of a snapshot. Move its other resources with: picket config edit`);
  if (sameJson(present.map(({ name }) => name).sort(), resources.toSorted())) return [];
  return [
    {
      text:
        resources.length === 0
          ? `Remove ${id} from cluster.xml`
          : `Keep ${listed(resources)} replicated in the disabled ${id}`,
      run: () =>
        applyEdit(cluster, `the snapshot of ${guest} has changed`, idleEdit(guest, resources, scope)),
    },
  ];
}
