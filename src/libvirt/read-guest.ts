/** Reads the definitions of a guest from libvirt. */
import { isAbsent } from './refusal.ts';
import type { Virsh } from './virsh.ts';

type DefinitionHere = { readonly kind: 'known'; readonly definition: string } | Unavailable;

type Unavailable =
  | { readonly kind: 'unknown' }
  /** libvirt did not respond. */
  | { readonly kind: 'silent'; readonly why: string };

/** A guest's definitions in the local libvirt, without console passwords. */
export interface LocalGuest {
  readonly kind: 'known';
  /** The persistent definition. */
  readonly definition: string;
  /** The XML of the running guest; undefined when it is off. */
  readonly live: string | undefined;
}

export type GuestReading = LocalGuest | Unavailable;

/**
 * Reads the persistent and the live definition. It retries if a snapshot or a disk pivot changes the definition between
 * the two reads. Never rejects.
 */
export async function readGuest(virsh: Virsh, guest: string): Promise<GuestReading> {
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const before = await dump(virsh, guest, '--inactive');
    if (before.kind !== 'known') return before;
    const current = await dump(virsh, guest);
    if (current.kind !== 'known') return current;
    // Only an active domain has an ID.
    const live = /^<domain [^>]*\bid='\d/.test(current.definition) ? current.definition : undefined;
    if (live === undefined && current.definition === before.definition) return { ...before, live };
    const after = await dump(virsh, guest, '--inactive');
    if (after.kind !== 'known') return after;
    if (after.definition === before.definition) return { ...after, live };
  }
  return { kind: 'silent', why: 'its definition keeps changing' };
}

/** The persistent definition with its console passwords, which must not appear in any output. Never rejects. */
export function definitionWithPasswords(virsh: Virsh, guest: string): Promise<DefinitionHere> {
  return dump(virsh, guest, '--inactive', '--security-info');
}

async function dump(virsh: Virsh, guest: string, ...options: readonly string[]): Promise<DefinitionHere> {
  const answer = await virsh(['dumpxml', ...options, '--domain', guest]);
  if (answer.kind === 'done') return { kind: 'known', definition: answer.stdout };
  if (answer.kind === 'refused' && isAbsent(answer)) return { kind: 'unknown' };
  return { kind: 'silent', why: answer.message };
}
