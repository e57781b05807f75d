/** Attributes that a resource inherits from its ancestors. */

/** The ancestors of a resource, from the service down to the direct parent. */
export type Surroundings = readonly {
  readonly type: string;
  readonly attributes: Readonly<Record<string, string>>;
}[];

/**
 * Returns the inherited value, or undefined if it is missing or empty. `from` has one of rgmanager's two forms:
 * `nfslock` reads the attribute from the direct parent, and `service%nfslock` from the nearest `service` ancestor.
 */
export function inherited(from: string, around: Surroundings): string | undefined {
  const [type, name] = from.includes('%') ? from.split('%') : [undefined, from];
  const source = type === undefined ? around.at(-1) : around.findLast((each) => each.type === type);
  const value = source?.attributes[name ?? '']?.trim();
  return value === '' ? undefined : value;
}
