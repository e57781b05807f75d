/** The built-in Redfish driver sends the password only to a verified BMC, and does not lock its account. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { connect, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { LOGIN_PAUSE, loginLimit } from '#src/fencing/drivers/login-limit.ts';
import { redfishDriver } from '#src/fencing/drivers/redfish/index.ts';
import {
  CONTROLLER_PASSWORD,
  CONTROLLER_USER,
  listen,
  selfSigned,
} from '#test/fencing/support/management.ts';
import { fingerprintOf } from '#test/fencing/support/redfish/serve.ts';
import { smallTree } from '#test/fencing/support/redfish/trees.ts';
import { failure, ON, setUp, TLS } from './fixture.ts';

const OTHER = await selfSigned();

describe('the certificate', () => {
  test('must match the fingerprint on every connection, and the reported one can be pinned', async () => {
    const { bmc, call, requests } = await setUp();
    const device = bmc.builtIn({ ssl_insecure: '1' });
    expect(await call('status', device)).toEqual(ON);
    bmc.setCertificate(OTHER);
    requests();
    const answer = await call('off', device);
    expect(answer).toMatchObject(failure('login', `set ssl_fingerprint="${fingerprintOf(OTHER)}"`));
    expect(answer).toMatchObject({ notPassword: true });
    expect(requests()).toEqual([]);
    const ssl_fingerprint = fingerprintOf(OTHER).replaceAll(':', '').toLowerCase();
    expect(await call('status', bmc.builtIn({ ssl_fingerprint }))).toEqual(ON);
  });

  test('must be trusted by the system by default, unless ssl_insecure is set', async () => {
    const { bmc, call } = await setUp();
    const unpinned = { ssl_fingerprint: undefined };
    expect(await call('status', bmc.builtIn(unpinned))).toMatchObject(failure('login', 'SELF_SIGNED'));
    expect(bmc.requests).toEqual([]);
    expect(await call('status', bmc.builtIn({ ...unpinned, ssl_insecure: '1' }))).toEqual(ON);
  });

  test('is verified against the current CA file and the address', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'picket-ca-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const attributes = { ssl_fingerprint: undefined, ssl_ca_file: join(directory, 'ca.pem') };
    const { bmc, call } = await setUp();
    const status = () => call('status', bmc.builtIn(attributes));
    expect(await status()).toMatchObject(failure('refused', 'ca.pem does not exist'));
    await writeFile(attributes.ssl_ca_file, 'text');
    expect(await status()).toMatchObject(failure('refused', 'contains no PEM certificate'));
    await writeFile(attributes.ssl_ca_file, OTHER.cert);
    expect(await status()).toMatchObject(failure('login', 'replace ssl_ca_file with ssl_fingerprint='));
    expect(bmc.requests).toEqual([]);
    await writeFile(attributes.ssl_ca_file, TLS.cert);
    expect(await status()).toEqual(ON);
    const misnamed = await setUp({ address: { host: '127.0.0.2', port: 0 } });
    expect(await misnamed.call('status', misnamed.bmc.builtIn(attributes))).toMatchObject(
      failure('login', 'ALTNAME'),
    );
    expect(await misnamed.call('status')).toEqual(ON);
  });
});

describe('a connection', () => {
  test('works with TLS 1.2, SHA-1 signatures and a CBC cipher', async () => {
    const { ports } = await setUp();
    const old = {
      maxVersion: 'TLSv1.2',
      ciphers: 'ECDHE-ECDSA-AES128-SHA:@SECLEVEL=0',
      sigalgs: 'ECDSA+SHA1',
    } as const;
    const root = JSON.stringify({ Systems: { '@odata.id': '/redfish/v1/Systems' }, Oem: { Hp: {} } });
    const { port, stop } = await listen(
      createServer({ ...TLS, ...old }, (_, response) => response.end(root)),
    );
    onTestFinished(stop);
    expect(await redfishDriver.detect?.(ports, { ip: '127.0.0.1', port })).toMatchObject({
      description: 'Hp',
    });
  });

  test('is reset when its command is canceled, so that the kernel cannot deliver the command later', async () => {
    const { bmc, call, ports } = await setUp();
    const errors: unknown[] = [];
    const { port, stop } = await listen(
      createTcpServer((client) => {
        if (bmc.machine.mood === 'silent') client.on('error', (error) => errors.push(error));
        client.pipe(connect(bmc.port, '127.0.0.1').on('error', () => {})).pipe(client);
      }),
    );
    onTestFinished(stop);
    const device = bmc.builtIn({ ipport: String(port) });
    await call('status', device);
    bmc.machine.mood = 'silent';
    const cancel = new AbortController();
    const answer = redfishDriver.call(ports, device, 'off', 'node2', cancel.signal);
    await expect.poll(() => bmc.requests.at(-1)?.method).toBe('POST');
    cancel.abort();
    expect(await answer).toMatchObject({ failure: 'cancelled' });
    await expect.poll(() => errors).toMatchObject([{ code: 'ECONNRESET' }]);
  });

  test('can be canceled immediately after its handshake', async () => {
    const { bmc, ports } = await setUp();
    const target = { host: '127.0.0.1', port: bmc.port, connectTimeout: 30_000, handshakeTimeout: 30_000 };
    const connection = await ports.https.connect({ ...target, trust: { kind: 'any' } });
    if (connection.kind !== 'connected') expect.fail(connection.kind);
    const request = { method: 'GET', path: '/', headers: {} } as const;
    expect(await connection.request(request, 30_000, AbortSignal.abort())).toMatchObject({
      kind: 'cancelled',
    });
  });

  test('names the address in the Host header', async () => {
    const { bmc, call } = await setUp({ quirks: { hostCheck: true } });
    expect(await call('status', bmc.builtIn({ ip: 'localhost' }))).toEqual(ON);
  });

  test.each([
    ['does not respond', () => {}, 'the TLS handshake timed out after 1 s'],
    [
      'does not use TLS',
      (socket: NodeJS.WritableStream) => void socket.end('HTTP/1.0 400 Bad\r\n\r\n'),
      'HTTPS port',
    ],
  ])('fails as silent if the server %s', async (_, serve, reason) => {
    const { bmc, call } = await setUp();
    const { port, stop } = await listen(createTcpServer(serve));
    onTestFinished(stop);
    const device = bmc.builtIn({ ipport: String(port), login_timeout: '1' });
    expect(await call('off', device)).toMatchObject(failure('silent', reason));
  });
});

describe('the login', () => {
  test('fails twice for a wrong password, then once per pause, and recovers', async () => {
    const account = { user: CONTROLLER_USER, password: 'changed' };
    const { bmc, call, ports, skip } = await setUp({ account });
    const device = bmc.builtIn({ password: CONTROLLER_PASSWORD });
    const sensors = redfishDriver.sensors?.(ports, device);
    const round = async (): Promise<number> => {
      const answers = await Promise.all(
        (['status', 'off', 'monitor'] as const).map((one) => call(one, device)),
      );
      for (const answer of answers) expect(answer).toMatchObject(failure('login', 'rejected the password'));
      expect([await sensors?.read(), await redfishDriver.inspect?.(ports, device)]).toEqual([
        undefined,
        undefined,
      ]);
      expect(JSON.stringify(answers)).not.toContain(CONTROLLER_PASSWORD);
      return bmc.machine.refusals;
    };
    expect([await round(), await round()]).toEqual([2, 2]);
    skip(LOGIN_PAUSE);
    expect(await round()).toBe(2);
    skip(LOGIN_PAUSE);
    expect(await round()).toBe(3);
    account.password = CONTROLLER_PASSWORD;
    skip(LOGIN_PAUSE);
    expect([await call('status', device), bmc.openSessions()]).toEqual([ON, 0]);
  });

  test('stays below a limit of three failures when the password is changed on the BMC', async () => {
    const account = { user: CONTROLLER_USER, password: CONTROLLER_PASSWORD };
    const { bmc, call } = await setUp({ account, quirks: { lockoutAfter: 3 } });
    const device = bmc.builtIn();
    await call('status', device);
    account.password = 'changed';
    await Promise.all([call('status', device), call('status', device), call('off', device)]);
    expect(bmc.locked()).toBe(false);
    expect(
      await call('status', bmc.builtIn({ password: undefined, password_script: 'echo changed' })),
    ).toEqual(ON);
  });

  test.each([undefined, 'disabled'] as const)(
    'reports a required password change (Basic: %s)',
    async (basic) => {
      const { bmc, call } = await setUp({ quirks: { basic, passwordChangeRequired: true } });
      expect(await call('status')).toMatchObject(failure('login', 'requires a password change'));
      expect(bmc.openSessions()).toBe(0);
    },
  );

  test('sends a password only once after IPMI has rejected it', async () => {
    const { bmc, call, ports } = await setUp();
    const account = { host: '127.0.0.1', user: CONTROLLER_USER, password: 'wrong', service: 'ipmi' };
    loginLimit(ports.clock, account).refused('rejected');
    expect(await call('status', bmc.builtIn({ password: 'wrong' }))).toMatchObject({ failure: 'login' });
    expect(bmc.machine.refusals).toBe(1);
  });

  test('keeps working with sessions after a wrong password has been corrected on the BMC', async () => {
    const account = { user: CONTROLLER_USER, password: 'changed' };
    const { bmc, call, skip } = await setUp({ account, quirks: { basic: 'disabled' } });
    const device = bmc.builtIn({ password: CONTROLLER_PASSWORD });
    await call('status', device);
    skip(2 * LOGIN_PAUSE);
    expect(await call('status', device)).toMatchObject({ failure: 'login' });
    account.password = CONTROLLER_PASSWORD;
    for (const wait of [LOGIN_PAUSE, 0, LOGIN_PAUSE, 0, 0]) {
      skip(wait);
      expect(await call('status', device)).toEqual(ON);
    }
  });

  test('does not blame the password if no session is free', async () => {
    const tree = smallTree({ sessions: '/redfish/v1/Sessions' });
    const { bmc, call } = await setUp({ tree, quirks: { basic: 'disabled', sessionLimit: 0 } });
    expect(await call('status')).toMatchObject(failure('refused', 'close unused sessions'));
    bmc.quirks.sessionLimit = 1;
    expect(await call('status')).toEqual(ON);
  });

  test('returns to Basic, at most once a minute, while no session is free', async () => {
    const { bmc, call, skip } = await setUp({ quirks: { basic: 'disabled', sessionLimit: 0 } });
    const full = failure('refused', 'enable Basic authentication');
    for (const wait of [0, 0, 2 * LOGIN_PAUSE, 0, 0]) {
      skip(wait);
      expect(await call('status')).toMatchObject(full);
    }
    expect(bmc.requests.filter(({ headers }) => headers.authorization !== undefined)).toHaveLength(2);
    bmc.quirks.basic = undefined;
    skip(2 * LOGIN_PAUSE);
    await call('status');
    expect(await call('status')).toEqual(ON);
  });

  test('deletes a session whose call was canceled during the login', async () => {
    const { bmc, ports } = await setUp({ quirks: { basic: 'disabled', slow: { method: 'POST', ms: 300 } } });
    const cancel = new AbortController();
    const answer = redfishDriver.call(ports, bmc.builtIn(), 'status', 'node2', cancel.signal);
    await expect.poll(() => bmc.requests.some(({ method }) => method === 'POST'), { interval: 5 }).toBe(true);
    cancel.abort();
    await answer;
    await expect.poll(() => [bmc.requests.at(-1)?.method, bmc.openSessions()]).toEqual(['DELETE', 0]);
  });
});

test.each([
  [{ ip: undefined }, 'requires ip='],
  [{ ip: 'https://10.0.0.1' }, 'without https://'],
  [{ username: undefined }, 'requires username='],
  [{ ssl_fingerprint: 'AB:CD' }, '64 hexadecimal digits'],
  [{ ssl_ca_file: '/etc/ca.pem' }, 'cannot be combined'],
  [{ systems_uri: '//elsewhere/redfish' }, 'systems_uri must be a path'],
])('validate-all rejects %j', async (attributes, reason) => {
  const { bmc, call } = await setUp();
  expect(await call('validate-all')).toMatchObject({ kind: 'ok' });
  expect(await call('validate-all', bmc.builtIn(attributes))).toMatchObject(failure('refused', reason));
});
