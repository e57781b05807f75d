/** Adds a guest to the text of a cluster.xml, preserving its comments, order and formatting. */
import { type EditedText, editCluster, insertion } from '#src/config/xml/edit.ts';

export interface NewGuest {
  readonly name: string;
  readonly domain: string | undefined;
  /** DRBD resources that hold the guest's disks. If there are any, the guest is placed in a service with them. */
  readonly drbd: readonly string[];
  /** Other attributes of the `<vm>`. */
  readonly attributes?: Readonly<Record<string, string>>;
}

/**
 * Returns the text with the guest added and config_version incremented. Returns a problem if the text has no
 * `<cluster config_version>` or is not well-formed XML.
 */
export function addGuest(text: string, guest: NewGuest): EditedText | { readonly problem: string } {
  return addToRm(text, element(guest));
}

/** Inserts a service after the last service or guest in `<rm>`, and increments config_version. */
export function addToRm(text: string, lines: readonly string[]): EditedText | { readonly problem: string } {
  return editCluster(text, (body, places) => {
    const insert = insertion(body, places, 'rm', ['service', 'vm'], lines);
    return insert === undefined ? { problem: 'the file has no <rm> and no </cluster>' } : [insert];
  });
}

function element(guest: NewGuest): readonly string[] {
  const name = escaped(guest.name);
  const domain = guest.domain === undefined ? '' : ` domain="${escaped(guest.domain)}"`;
  const more = Object.entries(guest.attributes ?? {})
    .map(([key, value]) => ` ${key}="${escaped(value)}"`)
    .join('');
  if (guest.drbd.length === 0) return [`<vm name="${name}"${domain}${more}/>`];
  const disks = guest.drbd.map((one) => `  <drbd name="${escaped(one)}" resource="${escaped(one)}"/>`);
  return [`<service name="${name}"${domain}>`, ...disks, `  <vm name="${name}"${more}/>`, '</service>'];
}

function escaped(value: string): string {
  return value.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
}
