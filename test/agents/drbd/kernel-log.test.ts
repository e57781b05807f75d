/** What the kernel log of DRBD 8.4 proves about a disconnected copy. */
import { expect, test } from 'vitest';
import { wasCompared } from '#src/drbd/kernel-log.ts';

const lost = (disk: string, resource = 'd0'): string =>
  `drbd ${resource}: peer( Primary -> Unknown ) conn( Connected -> NetworkFailure ) pdsk( ${disk} -> DUnknown ) `;
const upgraded = (device = 'drbd d0/0 drbd1'): string =>
  `${device}: peer( Unknown -> Secondary ) conn( WFReportParams -> Connected ) disk( Outdated -> UpToDate ) pdsk( DUnknown -> Diskless ) `;

test.each([
  ['the peer died', [lost('UpToDate')], ['1'], true],
  [
    'the disk of the peer failed first',
    ['block drbd1: pdsk( UpToDate -> Failed ) ', lost('Diskless')],
    ['1'],
    true,
  ],
  ['the peer attached its disk later', [upgraded(), lost('UpToDate')], ['1'], true],
  ['another device met a diskless peer', [lost('UpToDate'), upgraded('block drbd11')], ['1'], true],
  ['the copy met a diskless peer', [lost('UpToDate'), upgraded(), lost('Diskless')], ['1'], false],
  ['one volume met a diskless peer', [lost('UpToDate'), upgraded('block drbd2')], ['1', '2'], false],
  ['the earlier lines are lost', [lost('Diskless'), lost('UpToDate', 'drbd1')], ['1'], false],
  ['the devices are unknown', [lost('UpToDate')], [], false],
])('%s', (_, lines, minors, expected) => {
  expect(wasCompared(lines.join('\n'), 'd0', minors)).toBe(expected);
});
