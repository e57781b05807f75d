import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { frame, readFrames } from '#src/apps/daemon/reporter/protocol.ts';
import { applyUpdate } from '#src/apps/daemon/reporter/remote-core.ts';
import { stateUpdate } from '#src/apps/daemon/reporter/state-copy.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { applyChanges } from '#src/membership/ledger.ts';

test('messages arrive intact however the stream is split', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string()), fc.integer({ min: 1, max: 200 }), (texts, size) => {
      const sent = texts.map((message) => ({ kind: 'log', level: 'info', fields: {}, message }) as const);
      const bytes = Buffer.concat(sent.map(frame));
      const received: unknown[] = [];
      const read = readFrames((message) => received.push(message));
      for (let at = 0; at < bytes.length; at += size) read(bytes.subarray(at, at + size));
      expect(received).toEqual(sent);
    }),
  );
});

test('a message above the limit is refused before it is received', () => {
  expect(() => readFrames(() => {})(Buffer.of(0x7f, 0, 0, 0))).toThrow('is too large');
});

test('the copy follows the state, and unchanged values keep their identity', async () => {
  const stamp = fc.constant({
    epoch: { number: 1, proposer: 1, incarnation: { boot: 'a', count: 1 } },
    version: 1,
  });
  const change = fc.record({ key: fc.constantFrom('a', 'b', 'c'), stamp, value: fc.option(fc.nat()) });
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.array(change), fc.option(fc.nat(), { nil: undefined }))), (steps) => {
      const empty = new Map();
      let state = { config: {}, initial: empty, ledger: empty, committed: empty } as unknown as CoreState;
      const copy: Partial<CoreState> = {};
      applyUpdate(copy, structuredClone(stateUpdate(undefined, state)));
      for (const [changes, viewEnded] of steps) {
        const { config, ledger } = copy;
        const next = {
          ...state,
          viewEnded,
          ledger: applyChanges(state.ledger, changes),
          committed: state.ledger,
        };
        applyUpdate(copy, structuredClone(stateUpdate(state, next)));
        state = next;
        expect(copy).toEqual(state);
        expect(copy.config).toBe(config);
        if (changes.length === 0) expect(copy.ledger).toBe(ledger);
      }
    }),
  );
});
