/** /proc/drbd replaces a blocked `drbdsetup status` only for resources that wait for their disks. */
import { expect, test } from 'vitest';
import type { DrbdProblem, Files } from '#src/base/ports.ts';
import { createBlockedQuery } from '#src/cluster/drbd/blocked-query.ts';

const PROC = `version: 8.4.11 (api:1/proto:86-101)
 0: cs:NetworkFailure ro:Secondary/Unknown ds:UpToDate/DUnknown C r-----
    ns:10 nr:4905 dw:4916 dr:12 al:1 bm:0 lo:1 pe:0 ua:1 ap:0 ep:1 wo:f oos:0
 1: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----
 2: cs:Unconfigured

10: cs:BrokenPipe ro:Primary/Unknown ds:UpToDate/DUnknown C s-----
`;
const TIMEOUT = { problem: 'timeout' };

test.each([
  [['0'], [{ name: 'r0', role: 'Secondary', disks: ['UpToDate'] }]],
  [['0', '10'], [{ role: 'Primary', disks: ['UpToDate', 'UpToDate'] }]],
  [['0', '1'], TIMEOUT],
  [['2'], TIMEOUT],
  [[], TIMEOUT],
])('the state of a resource with the minors %j', async (minors, expected) => {
  const query = createBlockedQuery(
    {
      query: () => new Promise<DrbdProblem>((resolve) => setImmediate(resolve, TIMEOUT)),
      minors: async () => minors,
    },
    { read: async () => Buffer.from(PROC) } as unknown as Files,
    {
      after(_, expire) {
        expire();
        return () => {};
      },
    },
  );
  expect(await query(['r0'])).toMatchObject(expected);
});
