/**
 * Obtains a working session, either kept or new. A BMC ignores requests in a session that it has discarded, so a kept
 * session is tested with a harmless request first. If the response is overdue, a new login starts concurrently.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentPorts,
  CALLED_OFF,
  type Failed,
  failed,
  type KeptSessions,
} from '#src/fencing/drivers/driver.ts';
import { type Call, hindered, type Run, usesIpmitool, withCall } from './call.ts';
import { keeperOf, type Live } from './keeper.ts';
import { LEVELS, setSessionPrivilege } from './lan/commands.ts';
import { type Guard, logIn } from './lan/login.ts';
import type { NotOpened } from './lan/login-result.ts';
import { explain, silence, unsent } from './messages.ts';
import { limitOf, maxLoginWait, negotiate, type Ran } from './negotiate.ts';
import { readSettings } from './settings.ts';
import { firstResponseTimeout, initialTimeout, responseTimeout, UNHURRIED } from './timeouts.ts';

export type Obtained = Live | NotOpened | Failed;

/**
 * The minimum time before a response in a kept session is overdue. The usual limit is a quarter of the duration of the
 * login, which takes five round trips.
 */
const OVERDUE_AFTER: Millis = 5;

/** `within` is the timeout of each response. The caller must close the session or return it to the keeper. */
export async function obtain(call: Call, suite: string, within: Millis): Promise<Obtained> {
  const { keeper, ports } = call;
  if (keeper.next === undefined && keeper.opening === undefined) return openSession(call, suite, within);
  const settled = new AbortController();
  const overdue = pause(
    ports.clock,
    Math.max(OVERDUE_AFTER, (keeper.next?.loginMs ?? 0) / 4),
    settled.signal,
  );
  const kept = keptAlive(call, within, AbortSignal.any([call.stop, settled.signal]));
  const prompt = await Promise.race([kept, overdue.then(() => undefined)]);
  if (prompt !== undefined) {
    settled.abort();
    return prompt;
  }
  const fresh = openSession(call, suite, within);
  const first = await Promise.race([
    kept.then((live) => live ?? fresh),
    // The login may fail only because the kept sessions occupy the BMC's last slots.
    fresh.then(async (opened) => (opened.kind === 'live' ? opened : ((await kept) ?? opened))),
  ]);
  settled.abort();
  for (const other of [kept, fresh])
    void other.then((late) => late?.kind === 'live' && late !== first && keeper.keep(late));
  return first;
}

async function keptAlive(call: Call, within: Millis, cancel: AbortSignal): Promise<Live | undefined> {
  const { keeper, ports, stop } = call;
  if (keeper.next === undefined) await Promise.race([keeper.opening, pause(ports.clock, within, cancel)]);
  const live = cancel.aborted ? undefined : keeper.take();
  if (live === undefined) return undefined;
  const probe = setSessionPrivilege(LEVELS.indexOf(live.privilege));
  if ((await live.session.ask(probe, { within, cancel })) !== undefined) return live;
  live.session.close();
  // If the BMC has discarded one session, it has also discarded the other.
  if (!stop.aborted) keeper.closeAll();
  return undefined;
}

export async function openSession(call: Call, suite: string, within: Millis): Promise<Obtained> {
  const { ports, settings, learned, stop } = call;
  const password = await call.password();
  if (password.kind === 'failed') return password;
  const began = ports.clock.now();
  const limit = limitOf(call, password.text);
  const attempt = (isRetry: boolean) => {
    const guard: Guard = (handshake) =>
      limit.attempt(
        async () => {
          // After a refusal, the limit leaves no room for a second handshake to confirm the result.
          const result = await handshake(isRetry || limit.wasRefused);
          if (result.kind === 'opened') limit.accepted();
          if (result.kind === 'confused') limit.inconclusive();
          const isWrong = result.kind === 'refused' && result.refusal === 'password';
          return isWrong ? limit.refused(explain('password', settings)) : result;
        },
        maxLoginWait(call),
        stop,
      );
    const wait = { within: isRetry ? Math.max(within, responseTimeout(UNHURRIED)) : within, cancel: stop };
    return logIn(ports, { settings, password: password.text, suite, learned, guard }, wait);
  };
  const first = await attempt(false);
  const opened = first.kind === 'confused' ? await attempt(true) : first;
  if (opened.kind === 'confused') return { kind: 'no-session' };
  // The limit cannot distinguish a timeout from a cancellation.
  if (opened === CALLED_OFF) return stopped(call, silence);
  if (opened.kind !== 'opened') return opened;
  learned.spoken = opened.protocol;
  const { privilege } = settings;
  return { kind: 'live', session: opened.session, loginMs: ports.clock.now() - began, privilege };
}

/** Obtains a session for a call that no fence depends on. Never falls back to ipmitool. */
export async function anySession(call: Call, get: typeof obtain = obtain): Promise<Live | Failed> {
  const { settings, learned, stop } = call;
  const found = await negotiate<Call, Ran & { readonly live?: Live }>(
    call,
    initialTimeout(settings, learned),
    async (candidate) => {
      const got = await get(candidate.call, candidate.suite, responseTimeout(candidate.listening));
      if (got.kind === 'failed') return got;
      if (got.kind === 'live')
        return { kind: 'ran', session: { kind: 'taken', on: undefined }, refusal: '', live: got };
      return stop.aborted ? stopped(call, silence) : notOpened(candidate.call, got);
    },
  );
  if (found.kind === 'failed') return found;
  const { live, session, refusal } = found.run;
  if (live !== undefined) return live;
  return session.kind === 'hindered' && session.by === 'silent'
    ? failed('silent', silence(settings, firstResponseTimeout(found.listening)))
    : failed('refused', refusal);
}

/** Describes a failed login. The message is empty for results that the caller describes by their kind. */
export function notOpened({ settings }: Call, result: NotOpened): Run {
  if (result.kind === 'unsent') return failed('silent', unsent(settings, result.why));
  if (result.kind === 'foreign') return hindered('refused', `the BMC ${settings.host} ${result.what}`);
  const cause =
    result.kind === 'refused' ? result.refusal : result.kind === 'only-old' ? result.kind : undefined;
  const refusal = cause === undefined ? '' : explain(cause, settings);
  return { kind: 'ran', session: { kind: 'hindered', by: result.kind }, refusal, cause };
}

/** Returns the result of a call that was canceled or timed out. */
export function stopped({ cancel, settings, device }: Call, describe: typeof silence): Failed {
  return cancel?.aborted === true ? CALLED_OFF : failed('timeout', describe(settings, device.timeout));
}

/** Returns undefined for a device that is invalid or goes through ipmitool. */
export function keepSessions(
  ports: AgentPorts,
  device: FenceDevice,
  duration: Millis,
): KeptSessions | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit' || settings.ipmitoolFor !== undefined) return undefined;
  const releaseHold = keeperOf(ports.datagrams, settings).hold();
  const release = (): void => {
    disarm();
    releaseHold();
  };
  const disarm = ports.clock.after(duration, release);
  return {
    async open() {
      await withCall(ports, device, undefined, fill);
    },
    release,
  };
}

async function fill(call: Call): Promise<void> {
  const { keeper } = call;
  while (keeper.wantsMore && keeper.opening === undefined && !usesIpmitool(call)) {
    const opening = anySession(call, openSession).then((live) => {
      keeper.opening = undefined;
      if (live.kind === 'live') keeper.keep(live);
      return live.kind === 'live';
    });
    keeper.opening = opening;
    if (!(await opening)) return;
  }
}
