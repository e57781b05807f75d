/** Every message between nodes survives encoding and decoding, and invalid data is rejected. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { writeIncarnation } from '#src/wire/epochs.ts';
import {
  decodeFrame,
  encodeFrame,
  type Frame,
  type Hello,
  type Reply,
  type Request,
} from '#src/wire/frames.ts';
import { picket } from '#src/wire/messages.ts';
import { member } from '../membership/support/samples.ts';
import { epoch, incarnation, ledgerRecord, members, nodeId, shortText } from './support.ts';

const ledger = fc.array(ledgerRecord, { maxLength: 8 });
const version = fc.nat();
const state = fc.constantFrom('stopped', 'running', 'may-run');
const part = fc.record({
  resource: shortText,
  state: fc.constantFrom('stopped' as const, 'retried' as const, 'may-run' as const),
  why: shortText,
});
const type = <T extends string>(name: T): fc.Arbitrary<T> => fc.constant(name);

const request: fc.Arbitrary<Request> = fc.oneof(
  fc.record({ type: type('propose'), epoch, members }),
  fc.record({ type: type('install'), epoch, members, ledger }),
  fc.record({ type: type('activate'), epoch }),
  fc.record({ type: type('replicate'), epoch, version, changes: ledger }),
  fc.record({
    type: type('perform'),
    epoch,
    version,
    service: shortText,
    operation: fc.constantFrom(
      'start',
      'stop',
      'probe',
      'stop-changed',
      'start-changed',
      'release',
      'convalesce',
    ),
  }),
  fc.record(
    {
      type: type('report'),
      epoch,
      service: shortText,
      resource: shortText,
      reason: shortText,
      poweredOff: fc.constant(true as const),
    },
    { requiredKeys: ['type', 'epoch', 'service', 'resource', 'reason'] },
  ),
  fc.record({
    type: type('report'),
    epoch,
    service: shortText,
    resource: shortText,
    reason: shortText,
    partial: fc.array(part),
  }),
  fc.record({ type: type('forward'), command: shortText, argument: shortText }),
  fc.record({ type: type('confirm'), epoch }),
  fc.record({ type: type('restarting') }),
  fc.record({ type: type('configure'), epoch, step: fc.string(), argument: fc.string() }),
  fc.record({
    type: type('fence'),
    epoch,
    version,
    id: shortText,
    node: nodeId,
    step: fc.constantFrom('off', 'power-on'),
    action: fc.constantFrom('configured', 'off', 'reboot'),
    method: shortText,
  }),
);

const services = fc.array(fc.record({ service: shortText, state, reason: shortText }), { maxLength: 8 });
const reply: fc.Arbitrary<Reply> = fc.oneof(
  fc.record({
    type: type('accept'),
    epoch,
    known: members,
    view: fc.option(epoch, { nil: undefined }),
    ledger,
    services,
  }),
  fc.record({ type: type('installed'), epoch }),
  fc.record({ type: type('replicated'), epoch, version }),
  fc.record({ type: type('performed'), epoch, ok: fc.boolean(), reason: shortText, state }),
  fc.record({ type: type('done') }),
  fc.record({ type: type('refused'), reason: shortText, promised: version }),
  fc.record({ type: type('forwarded'), result: shortText }),
  fc.record({
    type: type('fenced'),
    epoch,
    ok: fc.boolean(),
    reason: shortText,
    device: shortText,
    method: shortText,
    evidence: shortText,
    verified: fc.boolean(),
    powerOn: fc.boolean(),
    agentMs: nodeId,
    shotMs: nodeId,
  }),
);

const hello: fc.Arbitrary<Hello> = fc.record({
  type: type('hello'),
  cluster: shortText,
  version: shortText,
});

const frame: fc.Arbitrary<Frame> = fc.record({
  id: version,
  reply: fc.boolean(),
  sender: nodeId,
  from: incarnation,
  to: fc.option(incarnation, { nil: undefined }),
  body: fc.oneof(request, reply, hello),
});

test('every message is read as it was written', async () => {
  await fc.assert(
    fc.property(frame, (one) => void expect(decodeFrame(encodeFrame(one))).toEqual(one)),
    {
      numRuns: 500,
    },
  );
});

test.each([
  ['probe', 'settle'],
  ['stop-changed', 'shrink'],
  ['start-changed', 'grow'],
] as const)('the operation %s travels as %s, its name in the first release', (operation, released) => {
  const first = { boot: '0'.repeat(32), count: 1 };
  const view = { number: 1, proposer: 1, incarnation: first };
  const body = { type: 'perform', epoch: view, version: 1, service: 'service:a', operation } as const;
  const bytes = encodeFrame({ id: 1, reply: false, sender: 1, from: first, to: undefined, body });
  expect(picket.Frame.decode(bytes).perform?.operation).toBe(released);
  expect(decodeFrame(bytes)?.body).toMatchObject({ operation });
});

test('garbage is rejected without an exception', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 400 }), (bytes) => {
      decodeFrame(bytes);
    }),
    { numRuns: 2000 },
  );
});

test('a message with changed bytes is rejected or decoded, but never causes an exception', async () => {
  const change = fc.record({ at: fc.nat(), to: fc.integer({ min: 0, max: 255 }) });
  await fc.assert(
    fc.property(frame, fc.array(change, { minLength: 1, maxLength: 6 }), (one, changes) => {
      const bytes = Uint8Array.from(encodeFrame(one));
      for (const { at, to } of changes) bytes[at % bytes.length] = to;
      decodeFrame(bytes);
    }),
    { numRuns: 2000 },
  );
});

test('a report with an unknown state does not prove that the service is stopped', () => {
  const one: Frame = {
    id: 1,
    reply: true,
    sender: 1,
    from: { boot: '0'.repeat(32), count: 1 },
    to: undefined,
    body: {
      type: 'performed',
      epoch: { number: 1, proposer: 1, incarnation: { boot: '0'.repeat(32), count: 1 } },
      ok: true,
      reason: '',
      state: 'stopped',
    },
  };
  const text = Buffer.from(encodeFrame(one)).toString('latin1').replace('stopped', 'sdeppot');
  expect(decodeFrame(Buffer.from(text, 'latin1'))?.body).toMatchObject({ state: 'may-run' });
});

test('a message from a later version is decoded as unknown, not as garbage', () => {
  const envelope = { id: 5, sender: 1, from: writeIncarnation(member(1).incarnation), reply: false };
  const known = picket.Frame.encode({ ...envelope, restarting: {} }).finish();
  const at = Buffer.from(known).lastIndexOf(Buffer.from([0xd2, 0x01, 0x00]));
  const later = Buffer.from([...known.subarray(0, at), 0xe2, 0x03, 0x00]);
  expect(decodeFrame(known)?.body).toEqual({ type: 'restarting' });
  expect(decodeFrame(later)).toMatchObject({ id: 5, sender: 1, body: { type: 'unknown' } });
});
