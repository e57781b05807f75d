/** Any guest can send frames to Picket's port on its bridge. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeArpReply,
  decodeProbe,
  encodeArpProbe,
  encodeProbe,
  probeAddress,
} from '#src/wire/probe-frames.ts';
import { damagedBytes, forAll } from './damaged.ts';

const [FROM, TO] = [probeAddress('n1'), probeAddress('n2')];
const PROBE = { node: 1, round: 7, acknowledges: false };

test('a probe is accepted only with its key and by its receiver', async () => {
  const probes = fc.record({ node: fc.nat(255), round: fc.nat(2 ** 48 - 1), acknowledges: fc.boolean() });
  await forAll(probes, (probe) => {
    const frame = encodeProbe(FROM, TO, probe, 'key');
    expect(decodeProbe(frame, TO, () => 'key')).toEqual(probe);
    expect(decodeProbe(frame, TO, () => 'other')).toBeUndefined();
    expect(decodeProbe(frame, FROM, () => 'key')).toBeUndefined();
  });
});

test('a bond may replace the source address, but a probe cannot be redirected', () => {
  const frame = Buffer.from(encodeProbe(FROM, TO, PROBE, 'key'));
  frame.write('525400000001', 6, 'hex');
  expect(decodeProbe(frame, TO, () => 'key')).toEqual(PROBE);
  frame.write(FROM, 'hex');
  expect(decodeProbe(frame, FROM, () => 'key')).toBeUndefined();
});

test('a damaged probe is rejected or keeps its meaning', async () => {
  await forAll(damagedBytes(encodeProbe(FROM, TO, PROBE, 'key')), (frame) => {
    expect(decodeProbe(frame, TO, () => 'key') ?? PROBE).toEqual(PROBE);
  });
});

test('a damaged ARP reply is rejected or has complete addresses', async () => {
  const request = encodeArpProbe(FROM, '10.0.0.1');
  expect(decodeArpReply(request)).toBeUndefined();
  await forAll(damagedBytes(request.with(21, 2)), (frame) => {
    const reply = decodeArpReply(frame);
    if (reply !== undefined) expect(`${reply.mac} ${reply.ip}`).toMatch(/^[\da-f]{12} \d+(\.\d+){3}$/);
  });
});
