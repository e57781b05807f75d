/** Facts that safety depends on must cross the wire in both directions, whatever the wording and whichever side is a release. */
import { describe, expect, it } from 'vitest';
import { decodeFrame, encodeFrame, type Reply } from '#src/wire/frames.ts';
import { picket } from '#src/wire/messages.ts';
import { member } from '#test/membership/support/samples.ts';

const EPOCH = { number: 3, proposer: 1, incarnation: member(1).incarnation };
const PERFORMED = { type: 'performed', epoch: EPOCH, ok: false, state: 'may-run' } as const;

function encode(body: Reply): Uint8Array {
  return encodeFrame({ id: 1, reply: true, sender: 1, from: EPOCH.incarnation, to: undefined, body });
}

/** The frame as a released daemon sends or reads it: without the fields. */
function withoutFields(bytes: Uint8Array): Uint8Array {
  const frame = picket.Frame.decode(bytes);
  const { epoch, ok, reason, state } = frame.performed ?? {};
  return picket.Frame.encode({ ...frame, performed: { epoch, ok, reason, state } }).finish();
}

describe.each([
  [
    'movedAway',
    'stop of vm:g failed: the guest was migrated to another host, and not by Picket, so it may run there',
  ],
  ['stillRuns', 'it runs, and its last stop failed'],
] as const)('%s', (fact, releasedReason) => {
  const reworded = { ...PERFORMED, reason: 'any other wording', [fact]: true };

  it('does not depend on the wording', () => {
    expect(picket.Frame.decode(encode(reworded)).performed?.[fact]).toBe(true);
    expect(decodeFrame(encode(reworded))?.body).toMatchObject({ [fact]: true });
  });

  it('is read from the phrase of a released member', () => {
    const released = withoutFields(encode({ ...PERFORMED, reason: releasedReason }));
    expect(decodeFrame(released)?.body).toMatchObject({ [fact]: true });
  });

  it('reaches a released coordinator as that phrase', () => {
    expect(decodeFrame(withoutFields(encode(reworded)))?.body).toMatchObject({ [fact]: true });
  });

  it('is absent from other replies', () => {
    expect(decodeFrame(encode({ ...PERFORMED, reason: 'timed out' }))?.body).not.toHaveProperty(fact);
  });
});
