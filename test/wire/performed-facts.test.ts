/** Facts that safety depends on must cross the wire as fields, whatever the wording. */
import { expect, it } from 'vitest';
import { decodeFrame, encodeFrame, type Reply } from '#src/wire/frames.ts';
import { member } from '#test/membership/support/samples.ts';

const EPOCH = { number: 3, proposer: 1, incarnation: member(1).incarnation };
const PERFORMED = { type: 'performed', epoch: EPOCH, ok: false, state: 'may-run' } as const;

function encode(body: Reply): Uint8Array {
  return encodeFrame({ id: 1, reply: true, sender: 1, from: EPOCH.incarnation, to: undefined, body });
}

it.each(['movedAway', 'stillRuns'] as const)('%s arrives only if it is set', (fact) => {
  const reply = { ...PERFORMED, reason: 'any wording' };
  expect(decodeFrame(encode({ ...reply, [fact]: true }))?.body).toEqual({ ...reply, [fact]: true });
  expect(decodeFrame(encode(reply))?.body).not.toHaveProperty(fact);
});
