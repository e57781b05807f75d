/** During a rollback, the `<vm>` element of a guest is a comment in cluster.xml. */
import { readTree } from './xml/tree.ts';

const LABEL = 'picket guest restore:';
const HELD = new RegExp(`<!-- ${LABEL} (.*?) -->`, 'gs');
/** A comment cannot contain two hyphens in a row. */
const HYPHENS = '-&#45;';

export interface HeldGuest {
  readonly name: string;
  readonly element: string;
  /** The position of the comment. */
  readonly index: number;
  readonly length: number;
}

export function heldComment(element: string): string {
  return `<!-- ${LABEL} ${element.replaceAll('--', HYPHENS)} -->`;
}

export function heldGuests(text: string): readonly HeldGuest[] {
  return [...text.matchAll(HELD)].map(({ 0: { length }, 1: content = '', index }) => {
    const element = content.replaceAll(HYPHENS, '--');
    const { ref, name = '' } = readTree(element)?.attributes ?? {};
    return { name: ref ?? name, element, index, length };
  });
}
