/** Adapts the service settings in a backup to this cluster. */
import type { GuestSettings } from '#src/admin/storage/guest-addition.ts';
import { fail } from '#src/admin/storage/node.ts';
import { hasDomain } from '#src/admin/storage/scope.ts';
import { MASK } from '#src/base/secrets/secret-parts.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { splitWords } from '#src/config/reading/attribute-values.ts';
import type { ServiceSettings } from '../manifest.ts';

/** These name other services. */
export const RELATIONS: readonly string[] = ['depend', 'yields_to'];
/** A definition file would start the guest from its old disks. */
const NEVER = ['name', 'domain', 'ref', 'xmlfile', 'path'];
/** These would probe the original, constrain its placement, or omit a new guest from the backups. */
const NOT_IN_CLONES = ['alive', 'status_program', 'keep_apart', 'keep_together', 'yields_to', 'backup'];
/** These make picketd run a program, use a directory or connect to a host. */
const HOST_ACCESS = [
  'snapshot',
  'status_program',
  'hypervisor_uri',
  'migration_uri',
  'migration_mapping',
  'migrate_options',
];

export interface RestoredSettings extends GuestSettings {
  readonly warnings: readonly string[];
  readonly hostAccess: readonly string[];
}

/** The operator's settings take precedence, and an empty value removes a setting. */
export function restoredSettings(
  config: ClusterConfig,
  stored: ServiceSettings,
  given: GuestSettings,
  isClone: boolean,
): RestoredSettings {
  const { domain: assigned, ...overrides } = given.attributes ?? {};
  // The nodes follow from the new disks.
  const inherited = Object.entries(stored.attributes).filter(
    ([key]) => key !== 'nodes' && !Object.hasOwn(overrides, key),
  );
  const isDropped = ([key, value]: readonly [string, string]): boolean =>
    NEVER.includes(key) ||
    // A backup has no secrets.
    value.includes(MASK) ||
    (isClone && NOT_IN_CLONES.includes(key) && !(key === 'alive' && value === 'agent'));
  const ids = config.services.flatMap(({ id, instanceOf }) => [id, instanceOf]);
  // A restored guest is vm:NAME or service:NAME, depending on its new storage.
  const currentId = (id: string): string =>
    ids.includes(id) ? id : (guestsOf(config).get(id.replace(/^(vm|service):/, ''))?.service ?? id);
  const kept = inherited
    .filter((entry) => !isDropped(entry))
    .map(
      ([key, value]) =>
        [key, RELATIONS.includes(key) ? splitWords(value).map(currentId).join(' ') : value] as const,
    );
  const attributes = Object.fromEntries(
    [...kept, ...Object.entries(overrides)].filter(([, value]) => value !== ''),
  );
  const domain = given.domain ?? assigned ?? stored.domain ?? '';
  if (domain !== '' && !hasDomain(config, domain))
    fail(
      `cluster.xml has no failover domain ${domain}. Add it with picket config edit, select another with --domain, or specify --set domain= for none`,
    );
  const [present, missing] = split(attributes['depend'], (id) => ids.includes(id));
  if (missing !== '')
    fail(
      `the guest depends on ${missing}, which is not in cluster.xml. Restore or add that first, or specify --set depend=${quoted(present)}`,
    );
  const [checks, unknown] = split(attributes['needs'], (name) =>
    config.health.some((check) => check.name === name),
  );
  if (unknown !== '')
    fail(
      `the guest needs the health check ${unknown}, which is not in cluster.xml. Add it with picket config edit, or specify --set needs=${quoted(checks)}`,
    );
  return {
    ...(domain !== '' && { domain }),
    attributes,
    warnings: inherited
      .filter(isDropped)
      .map(([key, value]) => `The setting ${key}="${value}" is not restored.`),
    hostAccess: kept.filter(([key]) => HOST_ACCESS.includes(key)).map(([key, value]) => `${key}="${value}"`),
  };
}

/** Returns the words that pass the test, and the others. */
function split(text: string | undefined, passes: (word: string) => boolean): readonly [string, string] {
  const words = splitWords(text);
  return [words.filter(passes).join(' '), words.filter((word) => !passes(word)).join(' ')];
}

function quoted(value: string): string {
  return value.includes(' ') ? `'${value}'` : value;
}
