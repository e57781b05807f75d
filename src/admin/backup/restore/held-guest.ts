/**
 * Takes a guest out of cluster.xml for a rollback, and puts it back. Its element becomes a comment, so its settings
 * survive an interruption. Its `<service>` remains, for the status and for the services that depend on it. A standalone
 * `<vm>` gets an empty service as a placeholder.
 */
import { attributesOf, escaped } from '#src/base/xml/attributes.ts';
import { type EditedText, editCluster, removal } from '#src/base/xml/edit.ts';
import { type ElementPlace, elementPlaces } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { guestPlaces } from '#src/config/edit/add-disk.ts';
import { type Hold, heldComment, heldGuests } from '#src/config/edit/held-guests.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { splitWords } from '#src/config/reading/attribute-values.ts';

type Result = EditedText | { readonly problem: string };

export type GuestService = Pick<ServiceConfig, 'id' | 'kind' | 'domain' | 'nodes' | 'depend'>;

export type Holder = Omit<Hold, 'service'>;

const placeholderOf = (guest: string): string => `restoring-${guest}`.slice(0, 64);

function nameAt(text: string, place: ElementPlace): string | undefined {
  const { ref, name } = attributesOf(text, place);
  return ref ?? name;
}

/** Returns undefined unless the guest is held. */
export function heldService(text: string, guest: string): GuestService | undefined {
  const released = releaseGuest(text, guest);
  if ('problem' in released) return undefined;
  const body = released.text.replace(/^\uFEFF/, '');
  const { service } = guestPlaces(body, elementPlaces(body), guest) ?? {};
  if (service === undefined) return undefined;
  const { domain, nodes, depend } = attributesOf(body, service);
  const kind = service.name === 'vm' ? 'vm' : 'service';
  return {
    id: `${kind}:${nameAt(body, service)}`,
    kind,
    domain: domain || undefined,
    nodes: nodes ? splitWords(nodes) : undefined,
    depend: splitWords(depend),
  };
}

/** Also removes these resources from the guest's service, and keeps their children. */
export function holdGuest(
  text: string,
  guest: string,
  disks: readonly ResourceConfig[],
  holder: Holder,
): Result {
  return editCluster(text, (body, places) => {
    const { vm, service } = guestPlaces(body, places, guest) ?? {};
    if (vm === undefined || service === undefined) return { problem: `it has no <vm> element for ${guest}` };
    const name = service === vm ? placeholderOf(guest) : (nameAt(body, service) ?? '');
    const comment = heldComment(body.slice(vm.start, vm.after), { ...holder, service: `service:${name}` });
    const replacement = { at: vm.start, remove: vm.after - vm.start, insert: comment };
    const others = places.filter(({ start }) => start < vm.start || start >= vm.after);
    if (service === vm) {
      return [
        { ...replacement, insert: `${comment}<service name="${escaped(name)}" autostart="0"/>` },
        ...redirections(body, others, `vm:${guest}`, `service:${name}`),
      ];
    }
    const removed = others.filter(
      (place) =>
        place.start > service.start &&
        place.start < service.after &&
        disks.some(({ type, name }) => type === place.name && name === nameAt(body, place)),
    );
    return [
      replacement,
      ...removed.flatMap((place) =>
        place.empty
          ? removal(body, place)
          : [removal(body, { ...place, after: place.inside }), removal(body, { ...place, start: place.end })],
      ),
    ];
  });
}

/** Assigns a held guest to the command that continues its rollback. */
export function renewHold(text: string, guest: string, holder: Holder): Result {
  return editCluster(text, (body) =>
    heldGuests(body)
      .filter(({ name }) => name === guest)
      .map((held) => ({
        at: held.index,
        remove: held.length,
        insert: heldComment(held.element, { ...held, ...holder }),
      })),
  );
}

export function releaseGuest(text: string, guest: string): Result {
  return editCluster(text, (body, places) => {
    const held = heldGuests(body).find(({ name }) => name === guest);
    if (held === undefined)
      return { problem: `the comment with the <vm> element of ${guest} has been removed` };
    const name = placeholderOf(guest);
    return [
      { at: held.index, remove: held.length, insert: held.element },
      ...places.flatMap((place) =>
        place.name === 'service' && nameAt(body, place) === name ? removal(body, place) : [],
      ),
      ...redirections(body, places, `service:${name}`, `vm:${guest}`),
    ];
  });
}

/** Replaces a service in every `depend`. */
function redirections(text: string, places: readonly ElementPlace[], from: string, to: string): Edit[] {
  return places.flatMap(({ start, inside }) => {
    const found = /\sdepend\s*=\s*(["'])(.*?)\1/ds.exec(text.slice(start, inside));
    const [offset = 0] = found?.indices?.[2] ?? [];
    return [...(found?.[2] ?? '').matchAll(/[^\s,]+/g)]
      .filter(([id]) => id === from)
      .map(({ index }) => ({ at: start + offset + index, remove: from.length, insert: to }));
  });
}
