/** Extracts the settings of a guest's service from cluster.xml, for the manifest. */
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import { createCleaner } from '#src/config/secrets/cleaner.ts';
import { guestAttributesIn } from '#src/config/services/guest-settings.ts';
import type { ServiceSettings } from '../manifest.ts';

export function settingsOf(clusterXml: string, guest: KeptGuest): ServiceSettings {
  const { domain, ...attributes } = guestAttributesIn(clusterXml, guest);
  return {
    ...(domain !== undefined && { domain }),
    attributes: createCleaner([], isSecretName).document(attributes),
  };
}
