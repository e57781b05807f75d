/** Runs one call to a BMC within the device's timeout, and keeps or releases its connection and session afterwards. */
import { durationText } from '#src/base/elapsed-time.ts';
import { errorMessage, type Millis, waitAtMost } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { type AgentPorts, CALLED_OFF, type Failed, failed } from '#src/fencing/drivers/driver.ts';
import { passwordOf } from '#src/fencing/drivers/password.ts';
import { keep, release, useKept } from './kept.ts';
import type { Call } from './login.ts';
import { accountOf, recall } from './memory.ts';
import { bmc, CallFailure } from './messages.ts';
import { readSettings } from './settings.ts';

/** How long a result waits for the deletion of its session, which then continues in the background. */
const LOGOUT_WAIT: Millis = 2_000;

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
  const run = async (): Promise<T> => {
    if (call.learned.connecting !== undefined)
      await waitAtMost(clock, device.timeout, call.learned.connecting, stop);
    useKept(call);
    return work(call);
  };
  const result = await run().catch((error: unknown) => {
    if (!(error instanceof CallFailure)) return failed('garbage', errorMessage(error));
    if (error.failed !== CALLED_OFF) return error.failed;
    return failed('timeout', `the call to ${bmc(settings)} timed out after ${durationText(device.timeout)}`);
  });
  keep(call);
  if (call.held.session === undefined) call.held.connection?.close();
  else await waitAtMost(clock, LOGOUT_WAIT, release(call), stop);
  account.calls -= 1;
  disarm();
  over.abort();
  await ports.confirmed?.();
  return cancel?.aborted === true ? CALLED_OFF : result;
}
