/** How the faults of a guest's disks are combined for the record that placement and the warnings read. */
import { expect, test } from 'vitest';
import { type CopyFacts, unreadyServices } from '#src/cluster/drbd/unready.ts';
import type { PrerequisiteState } from '#src/config/agent.ts';

const DISCONNECTED: PrerequisiteState = {
  fault: { code: 'disconnected', stops: 'move' },
  copy: 'disconnected',
};
const DISKLESS: PrerequisiteState = { fault: { code: 'diskless', stops: 'start' }, copy: 'diskless' };
const CONSISTENT: PrerequisiteState = { fault: { code: 'consistent', stops: 'start' }, copy: 'disconnected' };

function disk(
  resource: string,
  state: PrerequisiteState,
  more: Partial<CopyFacts> = {},
  peerBoot?: string,
): CopyFacts {
  const own = { node: 'n1', record: { boot: 'b', verified: true }, memberBoot: 'b' };
  const peers = [{ node: 'n2', record: undefined, memberBoot: peerBoot }];
  return { service: 'web', state, copies: { resource, boot: 'b', own, peers }, stall: undefined, ...more };
}

const unready = (...disks: readonly CopyFacts[]) => unreadyServices(disks)['web'];

test.each<[PrerequisiteState, string]>([
  [{}, ''],
  [DISCONNECTED, 'move leave'],
  [DISKLESS, 'start move'],
  [CONSISTENT, 'start move'],
  [{ fault: { code: 'unknown', stops: 'start' } }, 'start move'],
  [{ fault: { code: 'unknown', stops: 'start' }, earlier: DISCONNECTED.fault }, 'start move leave'],
  [{ fault: { code: 'only-copy', stops: 'leave' } }, 'leave'],
])('what the state %j prevents', (state, expected) => {
  const found = unready(disk('r0', state));
  expect((['start', 'move', 'leave'] as const).filter((field) => found?.[field]).join(' ')).toBe(expected);
});

test('the fault of the first disk does not hide that of the second', () => {
  expect(unready(disk('r0', DISCONNECTED), disk('r1', DISKLESS), disk('r2', {}))).toMatchObject({
    start: expect.any(String),
    leave: expect.any(String),
    copy: { resource: 'r1', fault: 'diskless' },
    others: [{ copy: { resource: 'r0', fault: 'disconnected' } }],
  });
});

test.each([
  ['hung', true],
  ['slow', false],
] as const)('a %s disk takes precedence, and prevents a start: %s', (fault, stopsStart) => {
  const found = unready(disk('r0', DISCONNECTED), disk('r1', {}, { stall: { fault, disks: ['sda'] } }));
  expect([found?.copy, found?.start !== undefined]).toEqual([{ resource: 'r1', fault }, stopsStart]);
});

test('an operator is asked to choose a Consistent copy only for a start, and only while its peer is missing', () => {
  const [alone, together] = [undefined, 'boot'].map((boot) => unready(disk('r0', CONSISTENT, {}, boot)));
  const offers = [alone?.start, alone?.move, together?.start].map((text) => text?.includes('use-data r0 n1'));
  expect(offers).toEqual([true, false, false]);
});
