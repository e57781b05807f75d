/** Adds a guest to the text of a cluster.xml, preserving its comments, order and formatting. */
import { escaped } from '#src/base/xml/attributes.ts';
import { type EditedText, editCluster, insertion } from '#src/base/xml/edit.ts';
import { GUEST_INSIDE } from '#src/config/grammar/services.ts';

export interface NewGuest {
  readonly name: string;
  readonly domain: string | undefined;
  /** DRBD resources that hold the guest's disks. If there are any, the guest is placed in a service with them. */
  readonly drbd: readonly string[];
  /** The same for logical volumes of a shared volume group, as `GROUP/VOLUME`. */
  readonly volumes?: readonly string[];
  /** Other attributes of the `<vm>` or its service. */
  readonly attributes?: Readonly<Record<string, string>>;
}

/**
 * Returns the text with the guest added and config_version incremented. Returns a problem if the text has no
 * `<cluster config_version>` or is not well-formed XML.
 */
export function addGuest(text: string, guest: NewGuest): EditedText | { readonly problem: string } {
  return addToRm(text, element(guest));
}

/** Like {@link addGuest}, with one increment of config_version. */
export function addGuests(text: string, guests: readonly NewGuest[]): ReturnType<typeof addGuest> {
  return addToRm(text, guests.flatMap(element));
}

/** Inserts a service after the last service or guest in `<rm>`, and increments config_version. */
export function addToRm(text: string, lines: readonly string[]): EditedText | { readonly problem: string } {
  return editCluster(text, (body, places) => {
    const insert = insertion(body, places, 'rm', ['service', 'vm'], lines);
    return insert === undefined ? { problem: 'the file has no <rm> and no </cluster>' } : [insert];
  });
}

export function diskElements(
  drbd: readonly string[] = [],
  volumes: readonly string[] = [],
): readonly string[] {
  return [
    ...drbd.map((one) => `<drbd name="${escaped(one)}" resource="${escaped(one)}"/>`),
    ...volumes.map((one) => {
      const [group, volume] = escaped(one).split('/');
      return `<clvm name="${volume}" vg_name="${group}" lv_name="${volume}" activation_mode="exclusive"/>`;
    }),
  ];
}

function element({ name, domain, drbd, volumes, attributes = {} }: NewGuest): readonly string[] {
  const disks = diskElements(drbd, volumes).map((line) => `  ${line}`);
  const all = [...Object.entries(domain === undefined ? {} : { domain }), ...Object.entries(attributes)];
  const text = (entries: typeof all = []): string =>
    [['name', name], ...entries].map(([key, value = '']) => `${key}="${escaped(value)}"`).join(' ');
  if (disks.length === 0) return [`<vm ${text(all)}/>`];
  // Attributes such as `priority` and `depend` have no effect on a <vm> inside a service.
  const { service, vm } = Object.groupBy(all, ([key]) =>
    Object.hasOwn(GUEST_INSIDE, key) ? 'service' : 'vm',
  );
  return [`<service ${text(service)}>`, ...disks, `  <vm ${text(vm)}/>`, '</service>'];
}
