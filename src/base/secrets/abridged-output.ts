/** Abridges a program's output that has not been redacted yet. */
import { abridged } from '../safe-text.ts';
import { MASK, partsText, replaceParts } from './secret-parts.ts';

/** Named secrets are hidden first, because the cut may remove the name that identifies one. */
export function abridgedOutput(text: string, longest: number): string {
  return text.length <= longest ? text : abridged(replaceParts(text, partsText(text), MASK), longest);
}
