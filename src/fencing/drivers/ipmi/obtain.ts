/**
 * Obtains a working session, either kept or new. A BMC ignores requests in a session that it has discarded, so a kept
 * session is tested with a harmless request first. If the response is overdue, a new login starts concurrently.
 */

import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentPorts,
  CALLED_OFF,
  type Failed,
  failed,
  type KeptSessions,
} from '#src/fencing/drivers/driver.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { type Call, usesIpmitool, withCall } from './call.ts';
import { keeperOf, type Live } from './keeper.ts';
import { LEVELS, setSessionPrivilege } from './lan/commands.ts';
import { logIn } from './lan/login.ts';
import type { NotOpened } from './lan/login-result.ts';
import { suitesFor } from './memory.ts';
import { explain, noSession, noSuite, silence, unsent } from './messages.ts';
import { readSettings } from './settings.ts';
import { ATTENTIVE, firstResponseTimeout, quick, responseTimeout } from './timeouts.ts';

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
  const { keeper, ports, settings, stop } = call;
  if (keeper.next === undefined) await Promise.race([keeper.opening, pause(ports.clock, within, cancel)]);
  const live = cancel.aborted ? undefined : keeper.take();
  if (live === undefined) return undefined;
  const probe = setSessionPrivilege(LEVELS.indexOf(settings.privilege));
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
  const credentials = { settings, password: password.text, suite, spoken: learned.spoken };
  const opened = await logIn(ports, credentials, { within, cancel: stop });
  if (opened.kind !== 'opened') return opened;
  learned.spoken = opened.protocol;
  learned.suite = suite;
  return { kind: 'live', session: opened.session, loginMs: ports.clock.now() - began };
}

/** Obtains a session with the first supported suite, without retries, for calls that no fence depends on. */
export async function anySession(call: Call, get: typeof obtain = obtain): Promise<Live | Failed> {
  const { settings, learned, stop } = call;
  const listening = learned.slow ? ATTENTIVE : quick(settings);
  const suites = suitesFor(settings, learned);
  let reason = noSuite(settings, suites);
  for (const suite of suites) {
    const got = await get(call, suite, responseTimeout(listening));
    if (got.kind === 'live' || got.kind === 'failed') return got;
    if (stop.aborted) return stopped(call, silence);
    if (got.kind === 'silent') return failed('silent', silence(settings, firstResponseTimeout(listening)));
    if (got.kind === 'no-session') reason = noSession(settings, [suite]);
    else if (got.kind !== 'suite') return failed('refused', whyNot(call, got));
  }
  return failed('refused', reason);
}

/** Describes a refusal. Returns an empty string for results that the caller describes by their kind. */
export function whyNot({ settings }: Call, result: NotOpened): string {
  switch (result.kind) {
    case 'refused':
      return explain(result.refusal, settings);
    case 'only-old':
      return explain('only-old', settings);
    case 'foreign':
      return `the BMC ${settings.host} ${result.what}`;
    case 'unsent':
      return unsent(settings, result.why);
    default:
      return '';
  }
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
