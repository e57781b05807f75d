/** Helpers for JSON text and for values that are stored or sent as JSON. */

/** Returns undefined if the text is not JSON, or if `read` throws. */
export function parseJson<T = unknown>(text: string, read = (value: unknown) => value as T): T | undefined {
  try {
    return read(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** The order of keys matters. */
export function sameJson<T>(a: T, b: T): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

/** Compares the inputs of a computation by identity, which is much cheaper than `sameJson`. */
export function sameItems(a: readonly unknown[], b: readonly unknown[] | undefined): boolean {
  return a.length === b?.length && a.every((item, index) => item === b[index]);
}
