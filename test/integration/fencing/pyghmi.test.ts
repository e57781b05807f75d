/** The built-in fence_ipmi against pyghmi, which replaces a half-open session whenever Open Session is repeated. */
import { expect, test } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import type { AgentAction } from '#src/fencing/drivers/driver.ts';
import { startPyghmi } from '#test/fencing/support/pyghmi.ts';
import {
  createTap,
  DUPLICATE,
  hasType,
  OPEN_SESSION,
  PASS,
  RAKP_1,
  slow,
} from '#test/fencing/support/tap.ts';

async function stage() {
  const bmc = await startPyghmi();
  const tap = createTap();
  const call = (action: AgentAction, attributes = {}) =>
    callAgent(tap.ports, bmc.ipmi(attributes), action, 'node2');
  return { bmc, tap, call };
}

test('the power is read and switched, also after a wrong password and a wrong user', async () => {
  const { bmc, call } = await stage();
  expect(await call('off', { password: 'wr0ng' })).toMatchObject({
    failure: 'login',
    reason: 'the BMC 127.0.0.1 rejected the password of user "admin"',
  });
  // pyghmi ignores an unknown user, and crashes if the client then aborts the handshake.
  expect(await call('off', { username: 'nobody' })).toMatchObject({
    reason: expect.stringMatching(/did not open a session for user "nobody".*check the user name/),
  });
  expect(await call('status')).toMatchObject({ kind: 'power', on: true });
  expect(await call('off')).toMatchObject({ kind: 'ok', readOff: true });
  expect(await call('status')).toMatchObject({ kind: 'power', on: false });
  expect(await call('on')).toMatchObject({ kind: 'ok' });
  await expect.poll(() => bmc.orders).toEqual(['off', 'on']);
});

test('a slow Open Session is survived, and is not repeated in the next login', async () => {
  const { tap, call } = await stage();
  const relay = slow(300, OPEN_SESSION);
  let requests = 0;
  tap.toBmc = (packet, pass) => {
    requests += Number(hasType(packet, OPEN_SESSION));
    relay(packet, pass);
  };
  expect(await call('status')).toMatchObject({ kind: 'power', on: true });
  requests = 0;
  expect(await call('off')).toMatchObject({ kind: 'ok', readOff: true });
  expect(requests).toBe(1);
});

test('a duplicated Open Session is not mistaken for a wrong password', async () => {
  const { tap, call } = await stage();
  tap.toBmc = (packet, pass) => (hasType(packet, OPEN_SESSION) ? DUPLICATE : PASS)(packet, pass);
  expect(await call('status')).toMatchObject({ kind: 'power', on: true });
});

test('an Open Session that arrives after its repetition is not mistaken for a wrong password', async () => {
  const { tap, call } = await stage();
  let held: (() => void) | undefined;
  tap.toBmc = (packet, pass) => {
    if (hasType(packet, OPEN_SESSION) && held === undefined) {
      held = () => pass(packet);
      return;
    }
    if (hasType(packet, RAKP_1)) {
      held?.();
      tap.toBmc = PASS;
    }
    pass(packet);
  };
  expect(await call('status', { cipher: '3' })).toMatchObject({ kind: 'power', on: true });
});
