/**
 * Finds a cipher suite and a privilege level with which the BMC opens a session. BMCs refuse a disabled suite with
 * almost any status, so only a wrong password or key ends the search early.
 */
import { canonicalIp } from '#src/base/address.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Failed, failed } from '#src/fencing/drivers/driver.ts';
import { type LoginLimit, loginLimit } from '#src/fencing/drivers/login-limit.ts';
import type { Call, Run } from './call.ts';
import { privilegesFor, suitesFor } from './memory.ts';
import { noSession, noSuite, type Refusal } from './messages.ts';
import { type Listening, responseTimeout, UNHURRIED } from './timeouts.ts';

/** One combination to try. The privilege level is in the settings of `call`. */
export interface Candidate<C extends Call = Call> {
  readonly call: C;
  readonly suite: string;
  readonly listening: Listening;
}

export type Ran = Exclude<Run, Failed>;

/** The first attempt that the BMC did not refuse. It may still have timed out. */
interface Negotiated<C extends Call, R> extends Candidate<C> {
  readonly kind: 'negotiated';
  readonly run: R;
  readonly startedAt: Millis;
}

/** Refusals that another suite or privilege level may avoid. */
const NEGOTIABLE: readonly (Refusal | undefined)[] = ['role', 'user', 'full', 'handshake'];

/** The limit on failed logins. It is separate for each value of the settings that can cause a refusal. */
export function limitOf({ ports, settings }: Call, password: string): LoginLimit {
  const { host, user, port, protocol, suite, auth, mayStepDown, privilege } = settings;
  const service = JSON.stringify(['ipmi', port, protocol, suite, auth, mayStepDown || privilege]);
  return loginLimit(ports.clock, { host: canonicalIp(host) ?? host, user, password, service });
}

/** How long a login waits for another one to the same account. A handshake takes three round trips. */
export function maxLoginWait({ learned }: Call): Millis {
  return Math.max(1_000, 2 * learned.repeatAfter);
}

export async function negotiate<C extends Call, R extends Ran>(
  original: C,
  first: Listening,
  attempt: (candidate: Candidate<C>) => Promise<R | Failed>,
): Promise<Negotiated<C, R> | Failed> {
  const { settings, learned, ports, left } = original;
  const suites = suitesFor(settings, learned);
  const queue = [...suites];
  const ignored = new Set<string>();
  let listening = first;
  let refusal: Ran | undefined;
  for (const suite of queue) {
    // A refusal is not authenticated and may be temporary. Unless the BMC reports that it lacks the suite that has
    // worked before, that suite therefore remains the first choice.
    const mayRemember = refusal === undefined || learned.suite === undefined;
    for (const privilege of privilegesFor(settings, learned)) {
      const candidate = { call: { ...original, settings: { ...settings, privilege } }, suite, listening };
      const startedAt = ports.clock.now();
      const run = await attempt(candidate);
      if (run.kind === 'failed') {
        // Later logins start here, because the BMC may also count the refusals before this one as failed logins.
        if (run.failure === 'login' && refusal !== undefined) {
          learned.suite ??= suite;
          if (settings.mayStepDown) learned.privilege ??= privilege;
        }
        return run;
      }
      const by = run.session.kind === 'hindered' ? run.session.by : undefined;
      if (by === 'suite') break;
      if (by === 'no-session') {
        // The BMC either ignores this suite or is slow. It is alive, so the remaining attempts get more time.
        if (responseTimeout(listening) < responseTimeout(UNHURRIED)) listening = UNHURRIED;
        if (listening !== candidate.listening && left() > 0) queue.push(suite);
        ignored.add(suite);
        break;
      }
      if (by === 'refused' && NEGOTIABLE.includes(run.cause)) {
        if (run.cause !== 'handshake' || refusal === undefined) refusal = run;
        if (run.cause === 'role') continue;
        break;
      }
      if (by === undefined || by === 'stalled' || by === 'denied') {
        if (mayRemember) learned.suite = suite;
        if (settings.mayStepDown) learned.privilege = privilege;
      }
      return { kind: 'negotiated', ...candidate, run, startedAt };
    }
  }
  if (ignored.size > 0 && refusal?.cause !== 'user')
    return failed('refused', noSession(settings, [...ignored]));
  if (refusal === undefined) return failed('refused', noSuite(settings, suites));
  if (refusal.cause !== 'user' && refusal.cause !== 'role') return failed('refused', refusal.refusal);
  const password = await original.password();
  if (password.kind === 'failed') return password;
  return limitOf(original, password.text).refused(refusal.refusal, { notPassword: true });
}
