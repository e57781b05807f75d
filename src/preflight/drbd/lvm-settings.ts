/** Which devices LVM looks at, by the settings that are in force. Pure. */

export interface LvmSettings {
  /** Patterns like `r|^/dev/drbd|`: the first that fits a name counts. */
  readonly globalFilter: readonly string[];
  readonly filter: readonly string[];
  /** Name of the file that lists all devices for LVM; undefined where that is off. */
  readonly devicesFile: string | undefined;
  /** Whether logical volumes may hold volume groups. */
  readonly scansVolumes: boolean;
}

/** Settings to ask `lvmconfig --type full` for. */
export const LVM_SETTINGS = [
  'devices/global_filter',
  'devices/filter',
  'devices/use_devicesfile',
  'devices/devicesfile',
  'devices/scan_lvs',
] as const;

/** Undefined for text of another form. Versions without a devices file do not tell of it. */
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
    scansVolumes: values.get('scan_lvs') === '1',
  };
}

/** Whether LVM looks at the device with these names; undefined when a pattern is beyond us. */
export function isScanned(names: readonly string[], settings: LvmSettings): boolean | undefined {
  const verdicts = [settings.globalFilter, settings.filter].map((filter) => passes(names, filter));
  if (verdicts.includes(false)) return false;
  return verdicts.includes(undefined) ? undefined : true;
}

/** One accepted name is enough; a device that no pattern fits is accepted, too. */
function passes(names: readonly string[], filter: readonly string[]): boolean | undefined {
  const verdicts = names.map((name) => {
    for (const pattern of filter) {
      // `a/.../`, `r|...|`, or a bracket and its counterpart.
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

/** Devices that the devices file lists, by the names it has for them. */
export function devicesIn(text: string): readonly string[] {
  return [...text.matchAll(/\b(?:DEVNAME|IDNAME)=(\/dev\/\S+)/g)].map(([, name = '']) => name);
}

/** Patterns come from the settings of other programs. More repeats, or a repeated group, could take exponential time. */
const MOST_REPEATS = 3;
const LONGEST = 1_000;

/** Whether the pattern is found in the text; undefined for a pattern that is not tried, or none. */
export function isFound(pattern: string, text: string): boolean | undefined {
  const repeats = pattern.match(/[*+?{]/g)?.length ?? 0;
  if (pattern.length > LONGEST || repeats > MOST_REPEATS || /\)[*+?{]/.test(pattern)) return undefined;
  try {
    return new RegExp(pattern).test(text);
  } catch {
    return undefined;
  }
}
