/** Creates the findings of the guest checks. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';

export function error(text: string, fix: string, more: Partial<GuestFinding> = {}): GuestFinding {
  return { code: 'guest.check-failed', severity: 'error', stops: 'start', text, fix, ...more };
}

export function warning(stops: GuestFinding['stops'], text: string, fix: string): GuestFinding {
  return error(text, fix, { severity: 'warning', stops });
}

/** Compares the UUID of a host's own guest with that of the guest that it would have to define. */
export function nameConflicts(own: string | undefined, wanted: string | undefined): readonly GuestFinding[] {
  if (!own || !wanted || own === wanted) return [];
  const text = `a different guest on that node has the same name (UUID ${own} instead of ${wanted})`;
  return [error(text, 'rename one of them with virsh domrename, or remove it with virsh undefine')];
}
