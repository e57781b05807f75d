/** Extracts the settings of a guest's service from cluster.xml, for the manifest. */
import { GUEST_INSIDE } from '#src/config/grammar/services.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import { createCleaner } from '#src/config/secrets/cleaner.ts';
import { isSecretName } from '#src/config/secrets/secret-parts.ts';
import { find, readTree } from '#src/config/xml/tree.ts';
import type { ServiceSettings } from '../manifest.ts';

/** The attributes come from the text, because the model cannot distinguish a default from a setting. */
export function settingsOf(clusterXml: string, { service, resource }: KeptGuest): ServiceSettings {
  const [kind = '', ...name] = service.split(':');
  const element = find(readTree(clusterXml), 'rm', kind).find(
    ({ attributes }) => attributes['name'] === name.join(':'),
  );
  const isOfService = ([key]: readonly [string, string]): boolean => Object.hasOwn(GUEST_INSIDE, key);
  const { domain, ...attributes } = Object.fromEntries<string>([
    ...Object.entries(resource.attributes).filter((entry) => !isOfService(entry)),
    ...Object.entries(element?.attributes ?? {}).filter(isOfService),
  ]);
  return {
    ...(domain !== undefined && { domain }),
    attributes: createCleaner([], isSecretName).document(attributes),
  };
}
