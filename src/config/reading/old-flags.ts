/** Values such as "true" and "on", which mean yes in Picket but which rgmanager treated as no. They cause a warning. */
import { parseFlag } from './attribute-values.ts';
import type { Attributes } from './attributes.ts';

/** Reads a boolean for which rgmanager accepted only numbers. */
export function readOldFlag<F extends boolean | undefined>(
  attributes: Attributes,
  name: string,
  fallback: F,
): boolean | F {
  const flag = attributes.flag(name, fallback);
  warnAboutOldFlag(attributes, name);
  return flag;
}

export function warnAboutOldFlag(attributes: Attributes, name: string): void {
  const value = attributes.text(name) ?? '';
  if (parseFlag(value) !== true || value === '1') return;
  const message = `${name}="${value}" means yes in Picket, but rgmanager treated it as no`;
  attributes.warning(name, message, 'use 1 or 0 to make the intent clear');
}
