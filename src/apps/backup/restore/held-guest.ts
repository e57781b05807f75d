/**
 * Takes a guest out of cluster.xml for a rollback, and puts it back. Its element becomes a comment, so its settings
 * survive an interruption, and its `<service>` remains for the services that depend on it.
 */
import type { ServiceConfig } from '#src/config/model.ts';
import { type EditedText, editCluster, removal } from '#src/config/xml/edit.ts';
import { descendants, find, readTree, type XmlNode } from '#src/config/xml/tree.ts';

type Result = EditedText | { readonly problem: string };

export type GuestService = Pick<ServiceConfig, 'id' | 'kind' | 'domain' | 'depend'>;

const LABEL = 'picket guest restore:';
const HELD = new RegExp(`<!-- ${LABEL} (.*?) -->`, 'gs');
/** A comment cannot contain two hyphens in a row. */
const HYPHENS = '-&#45;';

export const DISK_RESOURCES: readonly string[] = ['drbd', 'clvm', 'lvm'];

function isGuest(vm: XmlNode | undefined, guest: string): boolean {
  return vm?.name === 'vm' && (vm.attributes['ref'] ?? vm.attributes['name']) === guest;
}

/** Returns undefined unless the guest is held. */
export function heldService(text: string, guest: string): GuestService | undefined {
  const released = releaseGuest(text, guest);
  if ('problem' in released) return undefined;
  const [rm] = find(readTree(released.text.replace(/^\uFEFF/, '')), 'rm');
  const service =
    find(rm, 'vm').find((vm) => isGuest(vm, guest)) ??
    find(rm, 'service').find((one) => descendants(one, 'vm').some((vm) => isGuest(vm, guest)));
  if (service === undefined) return undefined;
  const { name, ref, domain, depend = '' } = service.attributes;
  const kind = service.name === 'vm' ? 'vm' : 'service';
  return {
    id: `${kind}:${ref ?? name}`,
    kind,
    domain: domain || undefined,
    depend: depend.match(/\S+/g) ?? [],
  };
}

/** Also removes the disks of the guest's service. */
export function holdGuest(text: string, guest: string): Result {
  return editCluster(text, (body, places) => {
    const vm = places.find(
      ({ name, path, start, after }) =>
        name === 'vm' && path[2] !== 'resources' && isGuest(readTree(body.slice(start, after)), guest),
    );
    const service = places.findLast(({ path, start }) => path.length === 3 && start <= (vm?.start ?? -1));
    if (vm === undefined || service === undefined) return { problem: `it has no <vm> element for ${guest}` };
    const children = places.filter(
      ({ path, start }) =>
        service !== vm && path.length === 4 && start > service.start && start < service.after,
    );
    const outer = children.find(({ start, after }) => start <= vm.start && vm.after <= after) ?? vm;
    const comment = `<!-- ${LABEL} ${body.slice(vm.start, vm.after).replaceAll('--', HYPHENS)} -->`;
    return [
      { at: outer.start, remove: outer.after - outer.start, insert: comment },
      ...children
        .filter((one) => one !== outer && DISK_RESOURCES.includes(one.name))
        .map((one) => removal(body, one)),
    ];
  });
}

export function releaseGuest(text: string, guest: string): Result {
  return editCluster(text, (body) => {
    for (const { 0: comment, 1: content = '', index } of body.matchAll(HELD)) {
      const element = content.replaceAll(HYPHENS, '--');
      if (isGuest(readTree(element), guest)) return [{ at: index, remove: comment.length, insert: element }];
    }
    return { problem: `the comment with the <vm> element of ${guest} has been removed` };
  });
}
