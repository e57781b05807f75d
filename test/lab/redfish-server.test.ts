/** The quirks of the Redfish test server as curl sees them, so that no driver test passes because a quirk has no effect. */
import { expect, onTestFinished, test } from 'vitest';
import { CONTROLLER_PASSWORD, CONTROLLER_USER, selfSigned } from '#test/fencing/support/management.ts';
import type { Quirks } from '#test/fencing/support/redfish/quirks.ts';
import { smallTree } from '#test/fencing/support/redfish/trees.ts';
import { startRedfish } from '#test/fencing/support/redfish.ts';
import { run } from './run.ts';

const tls = await selfSigned();
const SYSTEM = '/redfish/v1/Systems/1';
const SESSIONS = '/redfish/v1/Sessions';
const BASIC = ['--user', `${CONTROLLER_USER}:${CONTROLLER_PASSWORD}`];
const LOGIN = ['--data', JSON.stringify({ UserName: CONTROLLER_USER, Password: CONTROLLER_PASSWORD })];

async function start(quirks: Quirks) {
  const bmc = await startRedfish(tls, { quirks, tree: smallTree({ sessions: SESSIONS }) });
  onTestFinished(bmc.stop);
  const curl = async (path: string, ...args: readonly string[]) => {
    const url = `https://127.0.0.1:${bmc.port}${path}`;
    const { code, stdout } = await run(['curl', '-sik', '--noproxy', '*', ...args, url]);
    return { code, text: stdout, status: Number(stdout.split(' ')[1]) };
  };
  /** Returns the status of each command, and the result of each `read`. */
  const steps = async (...names: readonly string[]): Promise<readonly unknown[]> => {
    const results: unknown[] = [];
    for (const name of names) {
      const command = [...BASIC, '--data', JSON.stringify({ ResetType: name })];
      if (name === 'read')
        results.push(/"PowerState":"?(\w*)/.exec((await curl(SYSTEM, ...BASIC)).text)?.[1]);
      else results.push((await curl(`${SYSTEM}/Actions/ComputerSystem.Reset`, ...command)).status);
    }
    return results;
  };
  return { bmc, curl, steps };
}

test.each<[Quirks, string, readonly unknown[]]>([
  [{}, 'ForceOff read ForceOff PushPowerButton read', [204, 'Off', 204, 204, 'On']],
  [{ readOnly: true }, 'ForceOff read', [403, 'On']],
  [{ redundantCommand: 400 }, 'ForceOff ForceOff read', [204, 400, 'Off']],
  [{ tooSoon: { status: 409, times: 1 } }, 'ForceOff read ForceOff read', [409, 'On', 204, 'Off']],
  [
    { fail: { status: 503, times: 1, method: 'POST' } },
    'read ForceOff read ForceOff',
    ['On', 503, 'On', 204],
  ],
  [{ refuseOn: 1 }, 'ForceOff On read On read', [204, 409, 'Off', 204, 'On']],
  [{ dropOn: 1 }, 'ForceOff On read On read', [204, 204, 'Off', 204, 'On']],
  [{ cachedReadings: 2 }, 'ForceOff read read read', [204, 'On', 'On', 'Off']],
  [
    { transitionalReadings: 1 },
    'ForceOff read read On read read',
    [204, 'PoweringOff', 'Off', 204, 'PoweringOn', 'On'],
  ],
  [{ powerState: null }, 'read', ['null']],
  [{ powerState: 'missing' }, 'read', [undefined]],
  [{ passwordChangeRequired: true }, 'ForceOff', [403]],
  [{ basic: 'disabled' }, 'ForceOff', [401]],
  [{ strictHeaders: true }, 'ForceOff', [406]],
  [{ trailingSlash: 'required' }, 'ForceOff', [404]],
  [{ framing: 'chunked' }, 'read', ['On']],
  [{ latency: { connectionMs: 80, requestMs: 10 } }, 'ForceOff read', [204, 'Off']],
])('%j: %s', async (quirks, names, expected) => {
  const { steps } = await start(quirks);
  expect(await steps(...names.split(' '))).toEqual(expected);
});

test('sessions are limited, and end with DELETE', async () => {
  const { bmc, curl } = await start({ basic: 'disabled', sessionLimit: 1 });
  const { text } = await curl(SESSIONS, ...LOGIN);
  const token = ['--header', /^X-Auth-Token: \S+/m.exec(text)?.[0] ?? ''];
  expect(await curl(SYSTEM, ...token)).toMatchObject({ status: 200 });
  expect(await curl(SESSIONS, ...LOGIN)).toMatchObject({ status: 503 });
  await curl(/^Location: (\S+)/m.exec(text)?.[1] ?? '', ...token, '--request', 'DELETE');
  expect(bmc.openSessions()).toBe(0);
  expect(await curl(SYSTEM, ...token)).toMatchObject({ status: 401 });
});

test('three wrong passwords lock the account', async () => {
  const { bmc, curl } = await start({ lockoutAfter: 3 });
  expect(await curl('/redfish/v1/')).toMatchObject({ status: 200 });
  expect((await curl(SYSTEM)).text).toContain('WWW-Authenticate');
  expect(bmc.sawCredentials()).toBe(false);
  for (let failure = 0; failure < 3; failure += 1) await curl(SYSTEM, '--user', `${CONTROLLER_USER}:wrong`);
  expect(await curl(SYSTEM, ...BASIC)).toMatchObject({ status: 401 });
  expect([bmc.locked(), bmc.sawCredentials()]).toEqual([true, true]);
});

test('the Host check rejects a name', async () => {
  const { curl } = await start({ hostCheck: true });
  expect(await curl(SYSTEM, ...BASIC, '--header', 'Host: bmc2')).toMatchObject({ status: 400 });
});

// curl(1) lists the exit codes.
test.each<[Quirks, number]>([
  [{ damage: { kind: 'oversized' } }, 63],
  [{ damage: { kind: 'truncated' } }, 18],
  [{ damage: { kind: 'truncated-chunks' } }, 18],
  [{ damage: { kind: 'endless' } }, 28],
  [{ damage: { kind: 'trickle' } }, 28],
  [{ damage: { kind: 'not-http' } }, 1],
  [{ damage: { kind: 'hang-up' } }, 52],
  [{ slow: { ms: 60_000 } }, 28],
  [{ latency: { connectionMs: 60_000, requestMs: 0 } }, 28],
  [{ redirect: { status: 308, loop: true } }, 47],
])('%j fails with exit code %i', async (quirks, code) => {
  const { curl } = await start(quirks);
  const limits = ['--max-time', '3', '--max-filesize', '60M', '--limit-rate', '1M', '--max-redirs', '3'];
  expect(await curl(SYSTEM, ...BASIC, ...limits, '--location', '--output', '/dev/null')).toMatchObject({
    code,
  });
});
