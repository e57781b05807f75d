/** During a rollback, the `<vm>` element of a guest is a comment in cluster.xml, together with its `Hold`. */
import { oneLine } from '#src/base/safe-text.ts';
import { HYPHENS } from '#src/base/secrets/secret-parts.ts';
import { readTree } from '#src/base/xml/tree.ts';

const LABEL = 'picket guest restore:';
const HELD = new RegExp(`<!-- ${LABEL} (.*?) -->`, 'gs');

/** The prefix of the disabled service that has the inactive DRBD resources of a guest's snapshot. */
export const SNAPSHOT_SERVICE = 'service:snapshot-of-';

export interface Hold {
  /** The service that lacks the guest, or its placeholder. */
  readonly service: string;
  /** The process that performs the rollback. */
  readonly pid: number;
  /** The arguments of `picket guest restore` that finish the rollback, beginning with the backup or `REVERT`. All users can read them. */
  readonly args: readonly string[];
}

export interface HeldGuest extends Hold {
  readonly name: string;
  readonly element: string;
  /** The position of the comment. */
  readonly index: number;
  readonly length: number;
}

export function heldComment(element: string, { service, pid, args }: Hold): string {
  const fields = [service, String(pid), ...args].map(encodeURI);
  return `<!-- ${LABEL} ${[element, ...fields].join(' ').replaceAll('--', HYPHENS)} -->`;
}

export function heldGuests(text: string): readonly HeldGuest[] {
  return [...text.matchAll(HELD)].map(({ 0: { length }, 1: content = '', index }) => {
    const plain = content.replaceAll(HYPHENS, '--');
    const element = plain.slice(0, plain.lastIndexOf('>') + 1);
    const [service = '', pid, ...args] = plain.slice(element.length).trim().split(' ').map(decoded);
    const { ref, name = '' } = readTree(element)?.attributes ?? {};
    return { name: ref ?? name, element, service, pid: Number(pid), args, index, length };
  });
}

/** An operator may have edited the comment. */
function decoded(field: string): string {
  try {
    return oneLine(decodeURI(field));
  } catch {
    return oneLine(field);
  }
}
