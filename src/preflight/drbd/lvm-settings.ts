/** Determines which devices LVM scans with its active settings. */
import { type AskPorts, askAsRoot } from '#src/preflight/ask-host.ts';

export interface LvmSettings {
  /** Patterns such as `r|^/dev/drbd|`. The first match decides. */
  readonly globalFilter: readonly string[];
  readonly filter: readonly string[];
  /** Name of the LVM devices file; undefined if it is disabled. */
  readonly devicesFile: string | undefined;
  /** Whether LVM searches other disks when a device in the devices file is missing. */
  readonly searches: boolean;
  /** Whether logical volumes may hold volume groups. */
  readonly scansVolumes: boolean;
}

/** The settings to query with `lvmconfig --type full`. */
export const LVM_SETTINGS = [
  'devices/global_filter',
  'devices/filter',
  'devices/use_devicesfile',
  'devices/devicesfile',
  'devices/search_for_devnames',
  'devices/scan_lvs',
] as const;

/**
 * Reads this host's settings. `listed` is the content of the devices file, or undefined if LVM uses its filters. Returns
 * undefined if LVM does not report its settings. Never rejects.
 */
export async function readLvmSettings(
  ports: AskPorts,
): Promise<{ readonly settings: LvmSettings; readonly listed: string | undefined } | undefined> {
  const settings = parseLvmSettings(
    (await askAsRoot(ports, 'lvmconfig', ['--type', 'full', ...LVM_SETTINGS])) ?? '',
  );
  if (settings === undefined) return undefined;
  const { devicesFile } = settings;
  // If the devices file is missing, LVM uses the filters regardless of the settings.
  const listed =
    devicesFile === undefined
      ? undefined
      : await askAsRoot(ports, 'cat', ['--', `/etc/lvm/devices/${devicesFile}`]);
  return { settings, listed };
}

/** Returns undefined for an unknown format. Older LVM versions do not report the devices file settings. */
export function parseLvmSettings(text: string): LvmSettings | undefined {
  const values = new Map(
    [...text.matchAll(/^\s*(\w+)=(.*)$/gm)].map(([, name = '', value = '']) => [name, value] as const),
  );
  const list = (name: string): readonly string[] =>
    [...(values.get(name) ?? '').matchAll(/"((?:[^"\\]|\\.)*)"/g)].map(([, item = '']) =>
      item.replace(/\\(.)/g, '$1'),
    );
  if (!values.has('global_filter') || !values.has('filter')) return undefined;
  return {
    globalFilter: list('global_filter'),
    filter: list('filter'),
    devicesFile: values.get('use_devicesfile') === '1' ? list('devicesfile')[0] : undefined,
    searches: list('search_for_devnames')[0] !== 'none',
    scansVolumes: values.get('scan_lvs') === '1',
  };
}

/** Whether LVM scans the device with these names; undefined if a pattern cannot be evaluated. */
export function isScanned(names: readonly string[], settings: LvmSettings): boolean | undefined {
  const verdicts = [settings.globalFilter, settings.filter].map((filter) => passes(names, filter));
  if (verdicts.includes(false)) return false;
  return verdicts.includes(undefined) ? undefined : true;
}

/** LVM scans a device if the filter accepts any of its names, or if no pattern matches. */
function passes(names: readonly string[], filter: readonly string[]): boolean | undefined {
  const verdicts = names.map((name) => {
    for (const pattern of filter) {
      // The delimiters vary: `a/.../`, `r|...|`, or a pair of brackets.
      const fits = isFound(pattern.slice(2, -1), name);
      if (fits === undefined) return 'unclear';
      if (fits) return pattern.startsWith('a') ? 'accepted' : 'rejected';
    }
    return undefined;
  });
  if (verdicts.includes('accepted')) return true;
  if (verdicts.includes('unclear')) return undefined;
  return !verdicts.includes('rejected');
}

/** Returns the device names listed in the devices file. */
export function devicesIn(text: string): readonly string[] {
  return [...text.matchAll(/\b(?:DEVNAME|IDNAME)=(\/dev\/\S+)/g)].map(([, name = '']) => name);
}

/**
 * The patterns come from other programs' settings, so their complexity is limited. A pattern with many quantifiers or a
 * repeated group could take exponential time.
 */
const MOST_REPEATS = 3;
const LONGEST = 1_000;

/** Whether the pattern matches the text; undefined if the pattern is invalid or too complex. */
export function isFound(pattern: string, text: string): boolean | undefined {
  const repeats = pattern.match(/[*+?{]/g)?.length ?? 0;
  if (pattern.length > LONGEST || repeats > MOST_REPEATS || /\)[*+?{]/.test(pattern)) return undefined;
  try {
    return new RegExp(pattern).test(text);
  } catch {
    return undefined;
  }
}
