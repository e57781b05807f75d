/** Transferring the parts of a report: one at a time, in pieces, and across view changes. */

import { expect, test } from 'vitest';
import type { GatherReport, ReportAnswer, ReportRequest } from '#src/api/types/report.ts';
import { CallError } from '#src/cluster/base/call-error.ts';
import {
  createReportExchange,
  PIECE_BYTES,
  type ReportExchange,
  type ReportExchangeDeps,
} from '#src/reporting/diagnostics/report-exchange.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const SPAN = { from: 1, to: 2 };
const NODES = [
  { id: 1, name: 'n1' },
  { id: 2, name: 'n2' },
];

interface Bench {
  readonly handler: ReportExchange;
  /** Lets a minute pass. */
  wait(): void;
}

function bench(gather: GatherReport | undefined, ask: (argument: object) => Promise<unknown>): Bench {
  const clock = manualClock();
  const handler: ReportExchange = createReportExchange({
    gatherReport: gather,
    config: () => ({ nodes: NODES }),
    rpc: () => ({
      ask: (to: number, _name: unknown, request: ReportRequest) =>
        to === 1 ? handler.report(request) : ask(request),
    }),
    clock,
  } as unknown as ReportExchangeDeps);
  return { handler, wait: () => clock.advance(60_000) };
}

const data = (answer: ReportAnswer): Buffer => Buffer.from('data' in answer ? answer.data : '', 'base64');
const unreachable = (): Promise<unknown> => Promise.resolve(new CallError('not-member'));

test('a part is unchanged after its pieces are reassembled', async () => {
  const bytes = Buffer.alloc(2 * PIECE_BYTES + 5, 'abcdefg');
  const { handler } = bench(async () => bytes, unreachable);
  expect(await handler.ask('n1', SPAN)).toEqual({ part: 1, pieces: 3 });
  const pieces = [];
  for (const piece of [0, 1, 2]) pieces.push(data(await handler.ask('n1', { part: 1, piece })));
  expect(Buffer.concat(pieces).equals(bytes)).toBe(true);
  expect(data(await handler.ask('n1', { part: 1, piece: 2 }))).toHaveLength(5);
  expect(await handler.ask('n1', { part: 1, piece: 3 })).toHaveProperty('problem');
});

test('a node collects one part at a time, and discards a part that is not fetched', async () => {
  const gathered = Promise.withResolvers<Uint8Array>();
  const { handler, wait } = bench(() => gathered.promise, unreachable);
  const first = handler.report(SPAN);
  const busy = { problem: expect.stringContaining('another report') };
  const other = { from: 1, to: 3 };
  expect(await handler.report(other)).toEqual(busy);
  const again = handler.report(SPAN);
  gathered.resolve(Buffer.from('x'));
  expect(await first).toEqual({ part: 1, pieces: 1 });
  expect(await again).toEqual({ part: 1, pieces: 1 });
  expect(await handler.report(other)).toEqual(busy);
  wait();
  expect(await handler.report({ part: 1, piece: 0 })).toHaveProperty('problem');
  expect(await handler.report(SPAN)).toEqual({ part: 2, pieces: 1 });
  await handler.report({ part: 2, piece: 0 });
  expect(await handler.report(SPAN)).toEqual({ part: 3, pieces: 1 });
});

test('a request is repeated if the view ended while it was in progress', async () => {
  let asked = 0;
  const { handler, wait } = bench(undefined, async () => {
    setImmediate(wait);
    return ++asked % 3 !== 0
      ? new CallError('no-response', 'the view is over')
      : asked < 4
        ? { part: 1, pieces: 1 }
        : { data: 'eA==' };
  });
  expect(await handler.ask('n2', SPAN)).toEqual({ part: 1, pieces: 1 });
  expect(await handler.ask('n2', { part: 1, piece: 0 })).toEqual({ data: 'eA==' });
});

test('a missing part is reported with the reason', async () => {
  const older = new CallError('too-old');
  expect(await bench(undefined, async () => older).handler.ask('n2', SPAN)).toEqual({
    problem: 'it runs a version of Picket that does not support this request',
  });
  expect(await bench(undefined, unreachable).handler.ask('n2', SPAN)).toEqual({
    problem: 'it is not a member of the cluster',
  });
  expect(await bench(undefined, unreachable).handler.ask('n1', SPAN)).toHaveProperty('problem');
});
