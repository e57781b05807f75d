/** Runs one call to a BMC within the device's timeout, and releases its connection and session afterwards. */

import { durationText } from '#src/config/elapsed-time.ts';
import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentPorts,
  CALLED_OFF,
  type Failed,
  failed,
  type KeptSessions,
} from '#src/fencing/drivers/driver.ts';
import { passwordOf } from '#src/fencing/drivers/password.ts';
import { errorMessage, type Millis, waitAtMost } from '#src/host/ports.ts';
import { type Channel, connect } from './http.ts';
import { type Call, logIn, logOut } from './login.ts';
import { accountOf, type Held, recall } from './memory.ts';
import { bmc, CallFailure } from './messages.ts';
import { readSettings } from './settings.ts';

/** How long a result waits for the deletion of its session, which then continues in the background. */
const LOGOUT_WAIT: Millis = 2_000;
/** A handshake that takes longer would use up much of a turn in the fence race. */
const SLOW_HANDSHAKE: Millis = 200;

/** Never rejects. */
export async function withCall<T>(
  ports: AgentPorts,
  device: Pick<FenceDevice, 'attributes' | 'timeout'>,
  cancel: AbortSignal | undefined,
  work: (call: Call) => Promise<T>,
): Promise<T | Failed> {
  const { clock, datagrams } = ports;
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return failed('refused', settings.reason);
  const over = new AbortController();
  const disarm = clock.after(device.timeout, () => over.abort());
  const stop = cancel === undefined ? over.signal : AbortSignal.any([cancel, over.signal]);
  let obtained: ReturnType<typeof passwordOf> | undefined;
  const password = async (): Promise<string> => {
    obtained ??= passwordOf(ports, settings, device.attributes, device.timeout, stop);
    const result = await obtained;
    if (result.kind === 'failed') throw new CallFailure(result);
    return result.text;
  };
  const account = accountOf(datagrams, settings);
  const call: Call = {
    ports,
    settings,
    account,
    learned: recall(datagrams, settings),
    held: {},
    stop,
    password,
    discoveryMs: 0,
  };
  account.interrupt?.();
  account.calls += 1;
  const result = await work(call).catch((error: unknown) => {
    if (!(error instanceof CallFailure)) return failed('garbage', errorMessage(error));
    if (error.failed !== CALLED_OFF) return error.failed;
    return failed('timeout', `the call to ${bmc(settings)} timed out after ${durationText(device.timeout)}`);
  });
  if (call.held.session === undefined) call.held.connection?.close();
  else await waitAtMost(clock, LOGOUT_WAIT, release(call), stop);
  account.calls -= 1;
  disarm();
  over.abort();
  await ports.confirmed?.();
  return cancel?.aborted === true ? CALLED_OFF : result;
}

function release(channel: Channel): Promise<void> {
  const { connection, session } = take(channel.held);
  connection?.close();
  return logOut(channel, session);
}

function take(held: Held): Held {
  const taken = { ...held };
  [held.connection, held.session] = [undefined, undefined];
  return taken;
}

/** Takes over the connection and the session that were opened in advance. */
export function usePrepared({ held, learned }: Call): void {
  if (learned.prepared !== undefined) Object.assign(held, take(learned.prepared));
}

/** Keeps the call's connection and session for the next power-off command, if a fence is expected. */
export function keepPrepared({ held, learned: { prepared } }: Call): void {
  if (prepared !== undefined && (prepared.connection ?? prepared.session) === undefined)
    Object.assign(prepared, take(held));
}

/**
 * Logs in and connects in advance, so that the power-off command fits into a turn of the fence race. Only a slow BMC
 * gets an idle connection, because some BMCs handle those badly.
 */
export function keepSessions(
  ports: AgentPorts,
  device: FenceDevice,
  duration: Millis,
): KeptSessions | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return undefined;
  const learned = recall(ports.datagrams, settings);
  const held: Held = learned.prepared === undefined ? {} : take(learned.prepared);
  learned.prepared = held;
  const end = (): void => {
    disarm();
    if (learned.prepared === held) learned.prepared = undefined;
    void release({ ports, settings, learned, held, stop: undefined });
  };
  const disarm = ports.clock.after(duration, end);
  return {
    async open() {
      await withCall(ports, device, undefined, async (call) => {
        if (learned.prepared !== held) return;
        usePrepared(call);
        if (call.account.scheme === 'session' && call.held.session === undefined) await logIn(call);
        if (learned.handshakeMs > SLOW_HANDSHAKE) await connect(call);
        keepPrepared(call);
      });
    },
    release: end,
  };
}
