/** Reads the watchdog timer of a BMC over the network: it shows how long ago the BMC's host has fed it. */
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentAnswer, AgentPorts } from '#src/fencing/agents/answer.ts';
import type { Millis } from '#src/host/ports.ts';
import { type Failed, failed } from './answer.ts';
import { type Call, IPMI_AGENT, usesIpmitool, withCall } from './call.ts';
import { GET_WATCHDOG_TIMER, readWatchdogTimer, type WatchdogTimer } from './lan/commands.ts';
import { denial, stalled } from './messages.ts';
import { anySession, stopped } from './obtain.ts';

type Timer = { readonly kind: 'watchdog' } & WatchdogTimer;

/** The BMC has looked at its timer within the `ms` that the call took. */
export type WatchdogReading = (Timer & { readonly ms: Millis }) | Extract<AgentAnswer, { kind: 'failed' }>;

/**
 * Fails at once for another agent than fence_ipmi, and where that goes through ipmitool. Uses a kept session where there
 * is one. A silence met here makes no later call wait longer. Never rejects; settles within the device's timeout.
 */
export async function readBmcWatchdog(
  ports: AgentPorts,
  device: FenceDevice,
  cancel?: AbortSignal,
): Promise<WatchdogReading> {
  const began = ports.clock.now();
  const answer =
    device.agent === IPMI_AGENT
      ? await withCall(ports, device, cancel, readTimer)
      : failed('refused', `${device.agent} can't read a watchdog`);
  return { ...answer, ms: Math.ceil(ports.clock.now() - began) };
}

async function readTimer(call: Call): Promise<Timer | Failed> {
  const { ports, settings, keeper, stop } = call;
  if (usesIpmitool(call))
    return failed('refused', `the watchdog of ${settings.host} is not read through ipmitool`);
  const live = await anySession(call);
  if (live.kind === 'failed') return live;
  const response = await live.session.ask(GET_WATCHDOG_TIMER, { within: settings.patience, cancel: stop });
  if (response === undefined) live.session.close();
  else keeper.keep(live);
  await ports.confirmed?.();
  if (stop.aborted) return stopped(call, stalled);
  if (response === undefined) return failed('timeout', stalled(settings, settings.patience));
  const timer = readWatchdogTimer(response);
  if (timer === undefined) return failed('refused', denial(settings, 'Get Watchdog Timer', response.code));
  return { kind: 'watchdog', ...timer };
}
