/** The findings of guest checks that are only warnings, or that had no result. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { GuestNode } from '#src/api/types/guest-results.ts';
import { warning } from './findings.ts';

export function unverified(what: string, why: string): GuestFinding {
  const fix = 'correct the cause on this host, then repeat the check with picket doctor';
  return {
    ...warning('start', `cannot check ${what}: ${why}`, fix),
    code: 'check.unavailable',
    unknown: true,
  };
}

/** Returns the reason if the node could not check the guest at all. `starts` is then false, but proves nothing. */
export function whyUnchecked({ findings }: GuestNode): string | undefined {
  return findings.find(({ severity, unknown }) => unknown && severity === 'error')?.text;
}

export function asWarning(finding: GuestFinding): GuestFinding {
  return { ...finding, severity: 'warning' };
}
