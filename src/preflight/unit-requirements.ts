/** Derives what a systemd unit needs in order to start from its properties. */
import type { AskPorts } from './ask-host.ts';
import { unitStates } from './other-units.ts';
import { belongsToHost, isBelow } from './provided-items.ts';
import type { HostItem, Requirement } from './requirements.ts';
import type { UnitProperties } from './unit-states.ts';

/** With one of these settings, the unit's paths differ from those of the host. */
const REMAPPING = ['RootDirectory', 'RootImage', 'BindPaths', 'BindReadOnlyPaths', 'MountImages'];

/** systemd creates the directories that these settings name, each below its own base directory. */
const CREATED = {
  StateDirectory: '/var/lib',
  CacheDirectory: '/var/cache',
  LogsDirectory: '/var/log',
  ConfigurationDirectory: '/etc',
};

/** The properties that `needsOf` reads. */
const UNIT_NEEDS = [
  'ExecStartPre',
  'ExecStart',
  'EnvironmentFiles',
  'Requires',
  'BindsTo',
  'WorkingDirectory',
  'User',
  'Group',
  'DynamicUser',
  ...Object.keys(CREATED),
  ...REMAPPING,
];

/** Queries all units among the requirements with one command. Undefined if there are none or systemd does not respond. */
export async function statesOf(
  ports: AskPorts,
  all: readonly Requirement[],
): Promise<ReadonlyMap<string, UnitProperties> | undefined> {
  const names = new Set(all.flatMap((one) => (one.kind === 'unit' ? [one.name] : [])));
  return names.size === 0 ? undefined : unitStates(ports, [...names], UNIT_NEEDS);
}

/** A unit file often remains when its program is gone, for example if it was copied to the host manually. */
export async function requirementsOfUnits(
  ports: AskPorts,
  all: readonly Requirement[],
): Promise<readonly Requirement[]> {
  const states = await statesOf(ports, all);
  return all.flatMap((unit) => {
    if (unit.kind !== 'unit') return [];
    const { name: requiredBy, provided: { mounts = [], anything = false } = {}, ...origin } = unit;
    const { items, mayProvide } = needsOf(states?.get(requiredBy));
    return items
      .filter((item) => !isBelow(mounts, item) && (belongsToHost(item) || !(anything || mayProvide)))
      .map((item) => ({ ...origin, ...item, requiredBy, mayDangle: unit.mayDangle === true || mayProvide }));
  });
}

interface UnitNeeds {
  readonly items: readonly HostItem[];
  /** Starting the unit runs commands or mounts file systems that may provide its files. */
  readonly mayProvide: boolean;
}

/** Omits optional commands and files, patterns, and anything in /run, which is created at run time. */
function needsOf(unit: UnitProperties = {}): UnitNeeds {
  const matches = (pattern: RegExp, ...names: readonly string[]): readonly string[] =>
    names.flatMap((name) => [...(unit[name] ?? '').matchAll(pattern)].map(([, found = '']) => found));
  const required = matches(/(\S+)/g, 'Requires', 'BindsTo');
  const isRemapped = REMAPPING.some((name) => (unit[name] ?? '') !== '');
  const programs = matches(/^\{ path=(\/\S+) ; .* ; ignore_errors=no ; /gm, 'ExecStartPre', 'ExecStart');
  const files = matches(/^(\/[^*?[\n]+) \(ignore_errors=no\)$/gm, 'EnvironmentFiles');
  const created = Object.entries(CREATED).flatMap(([name, base]) =>
    matches(/([^\s/:]+)\S*/g, name).map((top) => `${base}/${top}/`),
  );
  // systemctl shows an optional directory with the prefix "!", and the home directory as "~".
  const directories = matches(/^(\/.*)$/g, 'WorkingDirectory').filter(
    (path) => !isRemapped && !created.some((one) => `${path}/`.startsWith(one)),
  );
  // A numeric ID does not need an entry in the user database.
  const accounts = (kind: 'user' | 'user-group', setting: string): readonly HostItem[] =>
    isRemapped || unit['DynamicUser'] === 'yes'
      ? []
      : matches(/^(?!\d+$)(\w\S*)$/g, setting).map((name) => ({ kind, name }));
  const paths = [
    ...directories.map((path) => ({ kind: 'directory', path }) as const),
    ...(isRemapped ? [] : programs).map((path) => ({ kind: 'program', path }) as const),
    ...files.map((path) => ({ kind: 'file', path }) as const),
  ];
  // systemctl quotes names that contain escapes.
  const units = required.filter((name) => /^[\w@:.-]+\.(?:service|socket)$/.test(name));
  return {
    items: [
      ...paths.filter(({ path }) => !/^(?:\/var)?\/run\//.test(path)),
      ...units.map((name) => ({ kind: 'unit', name }) as const),
      ...accounts('user', 'User'),
      ...accounts('user-group', 'Group'),
    ],
    mayProvide:
      (unit['ExecStartPre'] ?? '') !== '' ||
      required.some((name) => /\.mount"?$/.test(name) && name !== '-.mount'),
  };
}
