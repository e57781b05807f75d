/** The limit on failed logins, against an account that locks after three failures within a minute. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type Account, LOGIN_PAUSE, loginLimit } from '#src/fencing/drivers/login-limit.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const ACCOUNT: Account = { host: '10.0.0.5', user: 'admin', password: 'wrong', service: 'ipmi' };
const MAX_WAIT = 1_000;

function stage() {
  const clock = manualClock();
  const failures: number[] = [];
  const bmc = { accepts: ({ password }: Account): boolean => password === 'right' };
  function logIn(changes: Partial<Account> = {}) {
    const account = { ...ACCOUNT, ...changes };
    const limit = loginLimit(clock, account);
    return limit.attempt(async () => {
      await Promise.resolve();
      if (bmc.accepts(account)) {
        limit.accepted();
        return 'session';
      }
      failures.push(clock.now());
      return limit.refused('wrong password');
    }, MAX_WAIT);
  }
  /** Tries every service once per second, and returns the number of seconds until one has a session. */
  async function retry(services: readonly string[], seconds: number): Promise<number | undefined> {
    for (let second = 0; second < seconds; second += 1) {
      for (const service of services) if ((await logIn({ service })) === 'session') return second;
      clock.advance(1_000);
    }
    return undefined;
  }
  const isLocked = (): boolean =>
    failures.some((at, index) => (failures[index + 2] ?? Infinity) - at <= 60_000);
  return { clock, bmc, failures, logIn, retry, isLocked };
}

test.each([[['ipmi']], [['ipmi', 'redfish']]])(
  'retries through %j never lock the account',
  async (services) => {
    const { failures, retry, isLocked } = stage();
    await retry(services, 600);
    expect(failures.length).toBeGreaterThan(15);
    expect(isLocked()).toBe(false);
  },
);

test('concurrent logins cause one failure, and all report it', async () => {
  const { failures, logIn } = stage();
  const refusal = { kind: 'failed', failure: 'login', reason: 'wrong password', retryIn: LOGIN_PAUSE };
  expect(await Promise.all([logIn(), logIn(), logIn()])).toEqual([refusal, refusal, refusal]);
  expect(failures).toHaveLength(1);
});

test('a different password is tried immediately', async () => {
  const { logIn } = stage();
  await logIn();
  expect(await logIn({ password: 'right' })).toBe('session');
});

test('a password that is corrected on the BMC works after one pause', async () => {
  const { bmc, logIn, retry } = stage();
  await logIn();
  bmc.accepts = () => true;
  expect(await retry(['ipmi'], 60)).toBe(LOGIN_PAUSE / 1_000);
  expect(await logIn()).toBe('session');
});

test('a refusal by one service does not block another', async () => {
  const { bmc, retry } = stage();
  bmc.accepts = ({ service }) => service === 'redfish';
  expect(await retry(['ipmi', 'redfish'], 1)).toBe(0);
});

test('the second of two refused services is also retried', async () => {
  const { bmc, retry } = stage();
  await retry(['ipmi', 'redfish'], 200);
  bmc.accepts = ({ service }) => service === 'redfish';
  expect(await retry(['ipmi', 'redfish'], 63)).toBeDefined();
});

test('a slow request with an accepted password does not delay another service', async () => {
  const { clock, logIn } = stage();
  const redfish = loginLimit(clock, { ...ACCOUNT, password: 'right', service: 'redfish' });
  void redfish.attempt(() => new Promise(() => {}), MAX_WAIT, undefined, true);
  expect(await Promise.race([logIn({ password: 'right' }), setImmediate('waiting')])).toBe('session');
});

test('a login that hangs delays another only briefly', async () => {
  const { clock, logIn } = stage();
  void loginLimit(clock, { ...ACCOUNT, password: 'right' }).attempt(() => new Promise(() => {}), MAX_WAIT);
  const second = logIn({ password: 'right' });
  clock.advance(MAX_WAIT);
  expect(await second).toBe('session');
});
