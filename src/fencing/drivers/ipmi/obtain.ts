/**
 * Gets a session that is known to be alive: a kept one, or a new one. A BMC says nothing in a session that it has
 * forgotten. So a kept one is asked something harmless first, and when the answer is overdue a login begins beside it.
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
import { ATTENTIVE, eachAnswer, firstAnswers, quick } from './listening.ts';
import { suitesFor } from './memory.ts';
import { explain, noSession, noSuite, silence, unsent } from './messages.ts';
import { readSettings } from './settings.ts';

export type Obtained = Live | NotOpened | Failed;

/** A login has five round trips, so one that takes a quarter of it is overdue; but not before this. */
const OVERDUE_AFTER: Millis = 5;

/** `within`: the wait for each answer. The session goes back to the keeper, or is closed, by whoever gets it. */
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
  const atOnce = await Promise.race([kept, overdue.then(() => undefined)]);
  if (atOnce !== undefined) {
    settled.abort();
    return atOnce;
  }
  const fresh = openSession(call, suite, within);
  const first = await Promise.race([
    kept.then((live) => live ?? fresh),
    // The login may fail just because the kept sessions are the BMC's last ones.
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
  // What has made the BMC forget one has made it forget the other.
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

/** A session by the first suite that the BMC knows, in one try: for what no fence depends on. */
export async function anySession(call: Call, get: typeof obtain = obtain): Promise<Live | Failed> {
  const { settings, learned, stop } = call;
  const listening = learned.slow ? ATTENTIVE : quick(settings);
  const suites = suitesFor(settings, learned);
  let reason = noSuite(settings, suites);
  for (const suite of suites) {
    const got = await get(call, suite, eachAnswer(listening));
    if (got.kind === 'live' || got.kind === 'failed') return got;
    if (stop.aborted) return stopped(call, silence);
    if (got.kind === 'silent') return failed('silent', silence(settings, firstAnswers(listening)));
    if (got.kind === 'no-session') reason = noSession(settings, [suite]);
    else if (got.kind !== 'suite') return failed('refused', whyNot(call, got));
  }
  return failed('refused', reason);
}

/** Words for a refusal; empty for what is told by its kind. */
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

/** End of a call that was cancelled, or whose time is over. */
export function stopped({ cancel, settings, device }: Call, words: typeof silence): Failed {
  return cancel?.aborted === true ? CALLED_OFF : failed('timeout', words(settings, device.timeout));
}

/** Returns undefined for a device that is invalid or goes through ipmitool. */
export function keepSessions(
  ports: AgentPorts,
  device: FenceDevice,
  duration: Millis,
): KeptSessions | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit' || settings.ipmitoolFor !== undefined) return undefined;
  const letGo = keeperOf(ports.datagrams, settings).hold();
  const release = (): void => {
    disarm();
    letGo();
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
