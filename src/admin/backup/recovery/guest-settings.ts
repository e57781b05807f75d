/** Adapts the settings of all recovered guests to the new cluster, and orders the guests by their relations. */

import { hasDomain } from '#src/admin/storage/scope.ts';
import { MASK } from '#src/base/secrets/secret-parts.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { splitWords } from '#src/config/reading/attribute-values.ts';
import { settingsOf } from '../capture/settings.ts';
import type { Manifest, ServiceSettings } from '../manifest.ts';
import { RELATIONS } from '../restore/settings.ts';
import type { Backup } from '../store.ts';
import { isStorage } from './cluster-settings.ts';
import type { SavedConfig } from './roster.ts';

export interface RecoveredGuest {
  readonly name: string;
  readonly backup: Backup;
  readonly service: ServiceSettings;
  /** The guests that must be in cluster.xml first. */
  readonly after: readonly string[];
  /** The settings that refer to something that the cluster lacks. */
  readonly omitted: readonly string[];
}

/** `config` already has the recovered failover domains. `guests` are all that the cluster should have afterward. */
export function adaptedGuest(
  backup: Backup,
  saved: SavedConfig | undefined,
  config: ClusterConfig,
  guests: readonly string[],
): RecoveredGuest {
  const { guest: name } = backup.manifest;
  const { domain, attributes: stored } = latestSettings(backup.manifest, saved);
  const attributes = { ...stored };
  const after: string[] = [];
  const omitted: string[] = [];
  function omit(key: string, value: string): readonly string[] {
    omitted.push(`${key}="${value}" of ${name}`);
    return [];
  }
  function resolve(key: string, id: string): readonly string[] {
    const inside = guestsIn(id, saved).filter((guest) => guests.includes(guest));
    after.push(...inside);
    // restoredSettings replaces these with the services that the guests have by then.
    if (inside.length > 0) return inside.map((guest) => `vm:${guest}`);
    if (config.services.some((one) => (one.instanceOf ?? one.id) === id)) return [id];
    return saved?.config.services.some((one) => one.instanceOf === id && isStorage(one)) ? [] : omit(key, id);
  }
  for (const key of RELATIONS)
    attributes[key] = splitWords(stored[key])
      .flatMap((id) => resolve(key, id))
      .join(' ');
  attributes['needs'] = splitWords(stored['needs'])
    .flatMap((check) => (config.health.some((one) => one.name === check) ? check : omit('needs', check)))
    .join(' ');
  if (attributes['depend'] === '') attributes['depend_mode'] = '';
  for (const [key, value] of Object.entries(stored)) if (value.includes(MASK)) omit(key, value);
  const isKept = domain !== undefined && hasDomain(config, domain);
  if (domain && !isKept) omit('domain', domain);
  return { name, backup, service: { ...(isKept && { domain }), attributes }, after, omitted };
}

/** A service is usually named after its guest. */
function guestsIn(id: string, saved: SavedConfig | undefined): readonly string[] {
  if (saved === undefined) return [id.slice(id.indexOf(':') + 1)];
  return [...guestsOf(saved.config)].filter(([, { service }]) => service === id).map(([name]) => name);
}

/** The manifests are from different times, so their relations may contradict each other. */
function latestSettings(
  { guest: name, service: own }: Manifest,
  saved: SavedConfig | undefined,
): ServiceSettings {
  const guest = saved && guestsOf(saved.config).get(name);
  const service = saved?.config.services.find(({ id }) => id === guest?.service);
  if (saved === undefined || guest === undefined || service === undefined) return own;
  const settings = settingsOf(saved.text, guest);
  const [first, second] = guestsIn(service.id, saved);
  const attributes = {
    // The saved cluster.xml also masks values that only may be secrets.
    ...Object.fromEntries(
      Object.entries(settings.attributes).map(([key, value]) => [
        key,
        value.includes(MASK) ? (own.attributes[key] ?? value) : value,
      ]),
    ),
    // The text of these attributes has another meaning in a file with rgmanager's semantics.
    priority: String(service.priority || ''),
    exclusive: String(service.exclusive || ''),
    ...(service.dependMode === 'soft' && { depend_mode: 'soft' }),
    // Guests that shared a service get one each, and these must not exclude each other.
    ...(second !== undefined && { keep_together: service.keepTogether ?? service.name, exclusive: '' }),
    ...(name !== first && { keep_apart: '' }),
  };
  return { ...settings, attributes };
}

/** A recovery can take a day, so the guests with the highest priority and their dependencies come first. */
export function inRecoveryOrder(guests: readonly RecoveredGuest[]): readonly RecoveredGuest[] {
  const priorityOf = ({ service }: RecoveredGuest): number => Number(service.attributes['priority'] ?? 0);
  const remaining = new Map(guests.map((guest) => [guest.name, guest]));
  function take(name: string): readonly RecoveredGuest[] {
    const guest = remaining.get(name);
    remaining.delete(name);
    return guest === undefined ? [] : [...guest.after.flatMap(take), guest];
  }
  return guests.toSorted((a, b) => priorityOf(b) - priorityOf(a)).flatMap(({ name }) => take(name));
}
