/** Reads the settings of a guest from cluster.xml, and compares them with a request. */
import { MASK, partsOfValue, replaceParts } from '#src/base/secrets/secret-parts.ts';
import { find, readTree } from '#src/base/xml/tree.ts';
import { GUEST_INSIDE } from '../grammar/services.ts';
import type { KeptGuest } from '../guests.ts';
import { splitWords } from '../reading/attribute-values.ts';

type Attributes = Readonly<Record<string, string>>;

export interface WantedSettings {
  readonly domain?: string | undefined;
  readonly attributes?: Attributes | undefined;
  readonly drbd?: readonly string[] | undefined;
}

/** Those of the guest and of its service. They come from the text, because the model cannot distinguish a default from a setting. */
export function guestAttributesIn(clusterXml: string, { service, resource }: KeptGuest): Attributes {
  const [kind = '', ...name] = service.split(':');
  const element = find(readTree(clusterXml), 'rm', kind).find(
    ({ attributes }) => attributes['name'] === name.join(':'),
  );
  const isOfService = ([key]: readonly [string, string]): boolean => Object.hasOwn(GUEST_INSIDE, key);
  return Object.fromEntries([
    ...Object.entries(resource.attributes).filter((entry) => !isOfService(entry)),
    ...Object.entries(element?.attributes ?? {}).filter(isOfService),
  ]);
}

/** Describes each wanted attribute that has another value. Secrets are neither compared nor shown. */
export function differingAttributes(
  present: Attributes,
  wanted: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  return Object.entries(wanted).flatMap(([key, given]) => {
    if (given === undefined) return [];
    const [own = '', value] = [present[key] ?? '', given].map((text) =>
      replaceParts(text, partsOfValue(key, text), MASK),
    );
    // Picket adds the dependency on shared storage.
    const isSame =
      key === 'depend' ? splitWords(value).every((id) => splitWords(own).includes(id)) : own === value;
    return isSame ? [] : `${key} is ${own === '' ? 'not set' : `"${own}"`}, but "${value}" was requested`;
  });
}

export function differingSettings(
  clusterXml: string,
  guest: KeptGuest,
  { domain, attributes, drbd = [] }: WantedSettings,
): readonly string[] {
  return [
    ...differingAttributes(guestAttributesIn(clusterXml, guest), { domain, ...attributes }),
    ...drbd.filter((name) => !guest.drbd.includes(name)).map((name) => `it lacks the DRBD resource ${name}`),
  ];
}

export function differenceText(subject: string, differences: readonly string[]): string {
  return `${subject} already exists with other settings: ${differences.join('; ')}. To change them, run: picket config edit`;
}
