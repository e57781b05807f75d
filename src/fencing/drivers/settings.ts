/** Parses the attributes of a device for the built-in drivers, by the rules of fence-agents. */

export type Parsed<T> =
  | ({ readonly kind: 'settings' } & T)
  /** The reason names the attribute and contains no secrets. */
  | { readonly kind: 'unfit'; readonly reason: string };

export interface AttributeReader {
  /** Returns the value under any of these names. As in fence-agents, the last one applies. */
  readonly given: (...names: readonly string[]) => string | undefined;
  /** Like `given`, without surrounding whitespace. */
  readonly text: (...names: readonly string[]) => string | undefined;
}

export class InvalidSetting extends Error {}

const YES: readonly string[] = ['1', 'yes', 'on', 'true'];
const NO: readonly string[] = ['0', 'no', 'off', 'false'];

/** `parse` throws InvalidSetting to reject a value. In attribute names, `-` is equivalent to `_`. */
export function parseSettings<T>(
  attributes: Readonly<Record<string, string>>,
  parse: (reader: AttributeReader) => T,
): Parsed<T> {
  const spelled = Object.entries(attributes).map(
    ([name, value]) => [name.replaceAll('-', '_'), value] as const,
  );
  const given: AttributeReader['given'] = (...names) =>
    spelled.findLast(([name, value]) => names.includes(name) && value.trim() !== '')?.[1];
  try {
    return { kind: 'settings', ...parse({ given, text: (...names) => given(...names)?.trim() }) };
  } catch (error) {
    if (error instanceof InvalidSetting) return { kind: 'unfit', reason: error.message };
    throw error;
  }
}

export function flag(name: string, value: string | undefined, fallback: boolean): boolean {
  const given = value?.toLowerCase();
  if (given === undefined) return fallback;
  if (YES.includes(given)) return true;
  if (NO.includes(given)) return false;
  throw new InvalidSetting(`${name} must be 1 or 0, not "${value}"`);
}

export function whole(name: string, value: string | undefined, fallback: number, max: number): number {
  if (value === undefined) return fallback;
  const number = /^\d{1,6}$/.test(value) ? Number(value) : 0;
  if (number < 1 || number > max)
    throw new InvalidSetting(`${name} must be a number from 1 to ${max}, not "${value}"`);
  return number;
}
