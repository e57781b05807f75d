/** Writes the backup schedule into the text of a cluster.xml, preserving the rest. */
import { sameJson } from '#src/base/json.ts';
import { attributeEdit, attributesOf, escaped } from '#src/base/xml/attributes.ts';
import { type EditedText, editCluster, insertionAfter, removal } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { BACKUP_SETTING_NAMES, omittedGuests } from '../backup.ts';
import { BACKUP_DEFAULTS } from '../grammar/backup.ts';
import type { BackupConfig, ClusterConfig } from '../model.ts';

/** `config` is what `text` contains. `omitted` lists all guests that the schedule should omit. */
export function withBackup(
  text: string,
  config: ClusterConfig,
  backup: BackupConfig,
  omitted: readonly string[],
): EditedText | { readonly problem: string } {
  const wasOmitted = omittedGuests(config);
  return editCluster(text, (body, places) => {
    const guests = places.flatMap((place) => {
      const { name = '', backup: own } = place.name === 'vm' ? attributesOf(body, place) : {};
      if (omitted.includes(name) === wasOmitted.includes(name)) return [];
      // Without an attribute of its own, the guest is omitted by <resource-defaults>.
      const value = omitted.includes(name) ? 'no' : own === undefined ? 'yes' : undefined;
      return attributeEdit(body, place, 'backup', value) ?? [];
    });
    return [...guests, ...elementEdits(body, places, config.backup, backup)];
  });
}

function elementEdits(
  text: string,
  places: readonly ElementPlace[],
  before: BackupConfig | undefined,
  after: BackupConfig,
): readonly Edit[] {
  const sections = places.filter(({ path }) => path.length === 2);
  const place = sections.find(({ name }) => name === 'backup');
  const wanted = Object.entries(attributesFor(after));
  if (place !== undefined && before !== undefined && sameJson(before.variables, after.variables)) {
    const old = attributesFor(before);
    return wanted.flatMap(([name, value]) =>
      old[name] === value ? [] : (attributeEdit(text, place, name, value) ?? []),
    );
  }
  const tag = wanted
    .map(([name, value]) => (value === undefined ? '' : ` ${name}="${escaped(value)}"`))
    .join('');
  const children = after.variables.map(
    ({ name, kind, text: value }) => `  <variable name="${name}" ${kind}="${escaped(value)}"/>`,
  );
  const lines = children.length === 0 ? [`<backup${tag}/>`] : [`<backup${tag}>`, ...children, '</backup>'];
  const last = sections.findLast((one) => one !== place);
  return [...(last ? [insertionAfter(text, last, lines)] : []), ...(place ? [removal(text, place)] : [])];
}

/** The time and the retention are written even if they are the defaults, because a reader looks for them. */
function attributesFor(backup: BackupConfig): Readonly<Record<string, string | undefined>> {
  const settings = BACKUP_SETTING_NAMES.map((name) => {
    const isWritten = name === 'at' || name === 'keep' || backup[name] !== BACKUP_DEFAULTS[name];
    return [name, isWritten ? backup[name] : undefined] as const;
  });
  return { to: backup.to, enabled: backup.enabled ? undefined : 'no', ...Object.fromEntries(settings) };
}
