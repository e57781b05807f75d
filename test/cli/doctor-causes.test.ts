/** The guests' faults that the text of `picket doctor` omits, because a condition reports them. */
import { expect, test } from 'vitest';
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { oncePerGuestFault } from '#src/views/doctor/causes.ts';
import { findingOf } from '#src/views/doctor/finding.ts';
import { guestFindings } from '#src/views/doctor/guests.ts';

test("a deleted image does not hide another guest's start error", () => {
  const report = (name: string, found: GuestFinding) => ({
    name,
    findings: [],
    nodes: [{ node: 'n1', findings: [found] }],
  });
  const guests = [
    report('a', error('the image was deleted', '', { code: 'guest.image-deleted' })),
    report('b', error('no bridge br0', '')),
  ];
  const deleted = condition('guest.image-deleted', { guest: 'a', service: 'vm:a', node: 'n1', path: '/a' });
  const all = [findingOf(deleted), ...guestFindings({ nodes: [], guests } as never, ['n1'])];
  expect(oncePerGuestFault(all)).toMatchObject([
    { code: 'guest.image-deleted' },
    { code: 'guest.check-failed', cause: 'no bridge br0' },
  ]);
});
