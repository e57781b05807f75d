/** How findings about DRBD reach `picket doctor`. */
import { expect, test } from 'vitest';
import { asFindings } from '#src/preflight/guests/as-findings.ts';

test('a problem is a finding, unless the host check has it already', () => {
  const about = { file: 'cluster.xml', line: 1, column: 1, path: '/', hint: undefined };
  const problems = [
    { ...about, severity: 'error' as const, message: 'drbd "web": no copy', hint: 'copy it' },
    { ...about, severity: 'warning' as const, message: 'drbd "web": libvirt-guests is enabled' },
  ];
  const known = [
    { severity: 'warning', stops: 'start', text: 'libvirt-guests is enabled', fix: '' } as const,
  ];
  expect(asFindings(problems, known)).toEqual([
    { severity: 'error', stops: 'start', text: 'drbd "web": no copy', fix: 'copy it' },
  ]);
});
