/** How a node confirms its view after a stall longer than deadtime, and what it may do before and after that. */
import { describe, expect, test } from 'vitest';
import type { Clock, Commands } from '#src/base/ports.ts';
import { confirmedCommands } from '#src/cluster/fencing/confirmed-commands.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { createStallCheck } from '#src/membership/stall-check.ts';
import type { Member, View } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { epoch, member, view } from '#test/membership/support/samples.ts';

const KEEPALIVE = 500;
const DEADTIME = 5_000;

interface Asked {
  readonly to: Member;
  readonly body: Request;
  readonly answer: (reply: Reply | Error) => void;
}

/** Node `id` in a view of 1, 2 and 3 that node 1 coordinates. */
function node(id: number) {
  let now = 0;
  let active: View | undefined = view(7, 1, 1, 2, 3);
  const asked: Asked[] = [];
  const given: string[] = [];
  const agreement = {
    get activeView() {
      return active;
    },
    highestEpoch: 7,
    abandonView() {
      given.push('view');
      active = undefined;
    },
  } as unknown as Agreement;
  const stallCheck = createStallCheck({
    self: member(id),
    keepalive: KEEPALIVE,
    deadtime: DEADTIME,
    agreement: () => agreement,
    request: (to, body) =>
      new Promise((resolve, reject) => {
        const answer = (reply: Reply | Error): void =>
          reply instanceof Error ? reject(reply) : resolve(reply);
        asked.push({ to, body, answer });
      }),
    doubting: () => given.push('queue'),
    overtaken: () => given.push('overtaken'),
    clock: { now: () => now, wall: () => now, after: () => () => {} } satisfies Clock,
    log: SILENT,
  });
  const stall = (ms: number): void => {
    stallCheck.turned();
    now += KEEPALIVE + ms;
  };
  const viewEnds = (): void => {
    active = undefined;
  };
  return { stallCheck, asked, given, stall, viewEnds };
}

async function settled<T>(promise: Promise<T> | undefined): Promise<boolean> {
  let is = promise === undefined;
  void promise?.then(() => {
    is = true;
  });
  for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  return is;
}

const REFUSED: Reply = { type: 'refused', reason: 'that view is not active here', promised: 9 };

describe('a stall', () => {
  test('of a deadtime or less requires no confirmation', () => {
    const { stallCheck, stall } = node(2);
    stall(DEADTIME);
    expect(stallCheck.confirmed()).toBeUndefined();
    expect(stallCheck.since).toBeUndefined();
  });

  test('of more than a deadtime is detected by the first caller, before any timer fires', async () => {
    const { stallCheck, given, stall } = node(2);
    stall(DEADTIME + 1);
    expect(await settled(stallCheck.confirmed())).toBe(false);
    expect(stallCheck.since).toBe(KEEPALIVE + DEADTIME + 1);
    expect(given).toEqual(['queue']);
  });

  test("before the daemon's first tick is ignored", () => {
    const { stallCheck } = node(2);
    expect(stallCheck.confirmed()).toBeUndefined();
  });
});

test('a member asks its coordinator, and continues after the confirmation', async () => {
  const { stallCheck, asked, given, stall } = node(2);
  stall(60_000);
  const confirmed = stallCheck.confirmed();
  expect(await settled(confirmed)).toBe(false);
  expect(asked.map(({ to, body }) => [to.id, body])).toEqual([[1, { type: 'confirm', epoch: epoch(7) }]]);
  asked[0]?.answer({ type: 'done' });
  expect(await settled(confirmed)).toBe(true);
  expect(stallCheck.confirmed()).toBeUndefined();
  expect(given).toEqual(['queue']);
});

test.each([
  ['refuses', REFUSED],
  ['does not respond', new Error('no answer')],
])('a coordinator abandons its view when one member %s', async (_, answer) => {
  const { stallCheck, asked, given, stall } = node(1);
  stall(60_000);
  const confirmed = stallCheck.confirmed();
  expect(await settled(confirmed)).toBe(false);
  expect(asked.map(({ to }) => to.id)).toEqual([2, 3]);
  asked[0]?.answer({ type: 'done' });
  expect(await settled(confirmed)).toBe(false);
  asked[1]?.answer(answer);
  expect(await settled(confirmed)).toBe(true);
  expect(given).toEqual(['queue', 'view', 'overtaken']);
  expect(stallCheck.confirmed()).toBeUndefined();
});

test('a view that ended before the replies arrived is still treated as superseded', async () => {
  const { stallCheck, asked, given, stall, viewEnds } = node(1);
  stall(60_000);
  const confirmed = stallCheck.confirmed();
  expect(await settled(confirmed)).toBe(false);
  viewEnds();
  for (const one of asked) one.answer(REFUSED);
  expect(await settled(confirmed)).toBe(true);
  expect(given).toEqual(['queue', 'overtaken']);
});

describe('a confirmation request from a stalled member', () => {
  test('a node confirms only its active view, and only to members of that view', async () => {
    const { stallCheck } = node(2);
    expect(await stallCheck.answer(member(3), epoch(7))).toEqual({ type: 'done' });
    expect(await stallCheck.answer(member(3), epoch(6))).toMatchObject({ type: 'refused' });
    expect(await stallCheck.answer(member(4), epoch(7))).toMatchObject({ type: 'refused' });
  });

  test('a coordinator that also stalled replies once its view is confirmed, and refuses otherwise', async () => {
    const { stallCheck, asked, stall } = node(1);
    stall(60_000);
    const answer = stallCheck.answer(member(3), epoch(7));
    expect(await settled(answer)).toBe(false);
    for (const one of asked) one.answer(REFUSED);
    expect(await answer).toMatchObject({ type: 'refused' });
  });
});

test('a fence agent neither starts nor reports its outcome before the view is confirmed', async () => {
  const { stallCheck, asked, stall } = node(1);
  const ran: string[] = [];
  let done = (): void => {};
  const commands = {
    run: ({ file }: { readonly file: string }) =>
      new Promise((resolve) => {
        ran.push(file);
        done = () => resolve({ kind: 'exited', code: 0, stdout: '', stderr: '' });
      }),
  } as unknown as Commands;
  const gated = confirmedCommands(commands, () => stallCheck.confirmed());
  stall(60_000);
  const outcome = gated.run({ file: 'fence_ipmilan', args: [], env: {}, timeout: 1 });
  expect(await settled(outcome)).toBe(false);
  expect(ran).toEqual([]);
  for (const one of asked.splice(0)) one.answer({ type: 'done' });
  expect(await settled(outcome)).toBe(false);
  expect(ran).toEqual(['fence_ipmilan']);
  stall(60_000);
  done();
  expect(await settled(outcome)).toBe(false);
  for (const one of asked.splice(0)) one.answer({ type: 'done' });
  expect(await outcome).toMatchObject({ kind: 'exited' });
});
