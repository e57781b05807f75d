/** The real fence_apc_snmp, with a simulated SNMP PDU. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkDevice } from '#src/fencing/agents/calls.ts';
import { type Pdu, startPdu } from '#test/fencing/support/pdu.ts';
import { method, realPorts, request, watchFence } from '#test/fencing/support/world.ts';

let pdu: Pdu;
beforeEach(async () => {
  pdu = await startPdu();
});
afterEach(() => pdu.stop());

test('only the two outlets of a node are powered off, confirmed off, and powered on again', async () => {
  const twoSupplies = method('pdu', pdu.fence(3), pdu.fence(4));
  const { first, job } = watchFence(request({ methods: [twoSupplies] }), realPorts());
  expect(await first('confirmed')).toMatchObject({ verified: true, alreadyOff: false });
  expect(await Promise.all([2, 3, 4, 5].map(pdu.outlet))).toEqual(['on', 'off', 'off', 'on']);
  expect(await job.powerOn()).toBe(true);
  expect(await Promise.all([3, 4].map(pdu.outlet))).toEqual(['on', 'on']);
});

test('the fence fails with a read-only community', async () => {
  const { first, job } = watchFence(
    request({ methods: [method('pdu', pdu.fence(3, { community: 'public' }))] }),
    realPorts(),
  );
  expect((await first('attempt-failed')).reason).toMatch(
    /^Failed object: .*community may not switch it\).*; status still reads on$/,
  );
  expect(await pdu.outlet(3)).toBe('on');
  await job.cancel();
});

test('an unknown community is reported', async () => {
  const result = await checkDevice(realPorts(), pdu.fence(3, { community: 'geheim' }), 'node2');
  expect(result).toMatchObject({ ok: false, reason: expect.stringMatching(/No Response.*community/) });
  expect(JSON.stringify(result)).not.toContain('geheim');
});

test('a nonexistent outlet is reported with SNMP 1', async () => {
  expect(await checkDevice(realPorts(), pdu.fence(12), 'node2')).toMatchObject({
    ok: false,
    reason: expect.stringMatching(/^Failed object: .*the device has no such outlet/),
  });
});
