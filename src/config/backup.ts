/** `<backup>`: the schedule of the guests' backups, and the guests that it omits. */
import { sameJson } from '#src/base/json.ts';
import { isSecretName, MASK, partsOfValue, replaceParts } from '#src/base/secrets/secret-parts.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { isUnsafeRetention } from './backup-recipes.ts';
import { BACKUP, BACKUP_DEFAULTS, VARIABLE } from './grammar/backup.ts';
import { guestsOf } from './guests.ts';
import type { BackupConfig, BackupVariable, ClusterConfig } from './model.ts';
import { parseFlag } from './reading/attribute-values.ts';
import { type Attributes, readAttributes } from './reading/attributes.ts';
import { readChildren } from './reading/children.ts';
import type { Problems } from './reading/problems.ts';
import { publicTarget } from './secrets/backup-credentials.ts';

export type BackupSetting = keyof typeof BACKUP_DEFAULTS;
export const BACKUP_SETTING_NAMES = Object.keys(BACKUP_DEFAULTS) as readonly BackupSetting[];

const KINDS = ['value', 'secret', 'secret_content'] as const;
const ABSOLUTE = [/^\//, 'an absolute path'] as const;
const FORMS: Readonly<Partial<Record<BackupSetting, readonly [pattern: RegExp, form: string]>>> = {
  keep: [
    /^(?:all|[1-9]\d*|,*(?:(?:(?:last|daily|weekly|monthly|yearly)=[1-9]\d*|within=[1-9]\d*d)(?:[\s,]+|$))+)$/,
    '"all", a number, or rules such as within=2d,daily=7,weekly=4',
  ],
  rate: [/^(?:0|\d+(?:\.\d+)? ?[MGT](?:i?B)?(?:\/s)?)$/i, 'a size with its unit, such as 100M'],
  scratch: ABSOLUTE,
  mountpoint: ABSOLUTE,
};

export function readBackup(
  element: XmlElement | undefined,
  problems: Problems,
): Pick<ClusterConfig, 'backup'> {
  if (element === undefined) return {};
  const attributes = readAttributes(element, '<backup>', problems, BACKUP);
  const to = attributes.required('to', 'add to="/mnt/backup"') ?? '/';
  if (!/^(?:\/|restic:)/.test(to))
    attributes.error('to', 'to must be an absolute path, or restic:REPOSITORY');
  const enabled = attributes.flag('enabled', true);
  attributes.integer('incremental', 0);
  const settings = Object.fromEntries(
    BACKUP_SETTING_NAMES.map((name) => [name, readSetting(attributes, name)]),
  ) as Record<BackupSetting, string>;
  if (!isTimeZone(settings.timezone))
    attributes.error(
      'timezone',
      `unknown time zone "${settings.timezone}"`,
      'list the names with: timedatectl list-timezones',
    );
  if (isUnsafeRetention(settings.after))
    attributes.warning(
      'after',
      'the command also deletes the backups of any other cluster that uses this target',
      'replace it with keep',
    );
  attributes.finish();
  const { variable } = readChildren(element, BACKUP, problems);
  const variables = variable.flatMap((one) => readVariable(one, problems));
  return { backup: { to, enabled, ...settings, variables } };
}

function readSetting(attributes: Attributes, name: BackupSetting): string {
  const value = attributes.text(name);
  const [pattern, form] = FORMS[name] ?? [];
  const report = form === ABSOLUTE[1] ? attributes.wrong : attributes.error;
  if (value !== undefined && pattern?.test(value) === false)
    report(name, `${name} must be ${form}, not "${value}"`);
  return value ?? BACKUP_DEFAULTS[name];
}

function readVariable(element: XmlElement, problems: Problems): readonly BackupVariable[] {
  const attributes = readAttributes(element, '<variable>', problems, VARIABLE);
  const name = attributes.required('name');
  if (name !== undefined && !/^[a-z_]\w*$/i.test(name))
    attributes.error('name', 'name is invalid', 'use only letters, digits and _');
  const [kind, second] = KINDS.filter((one) => attributes.get(one) !== undefined);
  attributes.finishLeaf();
  if (kind === undefined || second !== undefined)
    attributes.error(second ?? 'name', 'set exactly one of value, secret and secret_content');
  if (name === undefined || kind === undefined) return [];
  if (kind === 'value' && isSecretVariable(name))
    attributes.error(
      kind,
      `the value of ${name} would appear in backups and reports`,
      'replace value with secret',
    );
  // Spaces can be part of a password.
  const text = attributes.get(kind)?.value ?? '';
  if (kind === 'secret_content' && text !== MASK && !/^[a-z\d+/=\s]*$/i.test(text))
    attributes.error(kind, 'secret_content is not base64', 'encode the file with: base64 -w0 FILE');
  return [{ name, kind, text }];
}

/** B2, Azure and Swift have credentials such as B2_ACCOUNT_KEY and AZURE_ACCOUNT_SAS. */
export function isSecretVariable(name: string): boolean {
  return isSecretName(name) || /_(?:KEY|SAS)$/i.test(name);
}

export function isTimeZone(timeZone: string): boolean {
  try {
    // The first use of Intl loads its data, which most files do not need.
    return timeZone === 'UTC' || Boolean(new Intl.DateTimeFormat('en', { timeZone }));
  } catch {
    return false;
  }
}

/** The guests with `backup="no"`. */
export function omittedGuests(config: Pick<ClusterConfig, 'services'>): readonly string[] {
  return [...guestsOf(config)].flatMap(([name, { resource }]) =>
    parseFlag(resource.attributes['backup'] ?? '') === false ? name : [],
  );
}

type Compared = Pick<ClusterConfig, 'backup' | 'services'>;

/** Describes each difference with its old and new value, without secrets. */
export function backupChanges(before: Compared, after: Compared): readonly string[] {
  const [wasOmitted, isOmitted] = [new Set(omittedGuests(before)), new Set(omittedGuests(after))];
  const guests = [...guestsOf(after).keys()].flatMap((name) => {
    if (wasOmitted.has(name) === isOmitted.has(name)) return [];
    return `${name} is ${isOmitted.has(name) ? 'omitted from' : 'included in'} the scheduled backups`;
  });
  return [...settingChanges(before.backup, after.backup), ...guests];
}

function settingChanges(
  before: BackupConfig | undefined,
  after: BackupConfig | undefined,
): readonly string[] {
  if (after === undefined)
    return before === undefined ? [] : ['<backup> is removed, so no guest is backed up'];
  const [old, now] = [before && shownSettings(before), shownSettings(after)];
  const given = Object.entries(now).flatMap(([name, value]) => (value === '' ? [] : `${name}="${value}"`));
  const settings =
    old === undefined
      ? [`<backup ${given.join(' ')}> is new`]
      : Object.entries(now).flatMap(([name, value]) => {
          const isSame = before?.[name as BackupSetting] === after[name as BackupSetting];
          return isSame ? [] : `backup ${name}: "${old[name]}" becomes "${value}"`;
        });
  const names = new Set([...(before?.variables ?? []), ...after.variables].map(({ name }) => name));
  const variables = [...names].flatMap((name) => {
    const [one, other] = [before, after].map((all) => all?.variables.findLast((each) => each.name === name));
    if (sameJson(one, other)) return [];
    const [from, to] = [one, other].map((each) => (each?.kind === 'value' ? shown(each.text) : MASK));
    if (one === undefined) return `backup variable ${name}="${to}"`;
    return `backup variable ${name}${other === undefined ? ' is removed' : `: "${from}" becomes "${to}"`}`;
  });
  return [...settings, ...variables];
}

const shown = (text: string): string => replaceParts(text, partsOfValue('', text), MASK);

function shownSettings(backup: BackupConfig): Readonly<Record<string, string>> {
  return {
    to: publicTarget(backup.to),
    enabled: backup.enabled ? 'yes' : 'no',
    ...Object.fromEntries(BACKUP_SETTING_NAMES.map((name) => [name, shown(backup[name])])),
  };
}
