/** Marks a generated `<rm>` as Picket's own. */
import type { XmlText } from './xml-text.ts';

/** Without `read_as`, a later `priority` or `depend` would cause a warning about its meaning in rgmanager. */
export function withOwnReading(rm: XmlText): XmlText {
  return { ...rm, attributes: { read_as: 'picket', ...rm.attributes } };
}
