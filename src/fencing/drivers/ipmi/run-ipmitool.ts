/** Runs ipmitool once for fence_ipmi, within what is left of the device's timeout. */
import { CALLED_OFF, type Failed, failed, runTool } from '#src/fencing/drivers/driver.ts';
import type { CommandOutcome, Millis } from '#src/host/ports.ts';
import type { Call, Run } from './call.ts';
import { type IpmiOrder, ipmitoolCall } from './ipmitool-call.ts';
import type { Listening } from './listening.ts';
import { refusal, silence, stalled } from './messages.ts';
import { openedBefore, readSession } from './session.ts';
import type { IpmiSettings } from './settings.ts';

/** Message of an ipmitool without readline, which has no shell. */
const NO_SHELL = /shell is disabled/i;

export async function runIpmitool(
  call: Call,
  suite: string,
  listening: Listening,
  order: IpmiOrder,
): Promise<Run> {
  const { ports, settings, learned, left, cancel } = call;
  const given = await call.password();
  if (given.kind === 'failed') return given;
  const password = given.text;
  const { args, env, input } = ipmitoolCall(settings, password, suite, listening, order, !learned.noShell);
  const timeout = left();
  const command = { file: settings.program, args, env, timeout, ...(input !== undefined && { input }) };
  const outcome = await runTool(ports, command, cancel);
  if (outcome.kind !== 'exited') return notEnded(outcome, settings, timeout);
  if (input !== undefined && NO_SHELL.test(outcome.stderr)) {
    learned.noShell = true;
    return runIpmitool(call, suite, listening, order);
  }
  const secrets = { ...call.device.attributes, password, kg_secret: settings.kg ?? '' };
  return {
    kind: 'ran',
    session: readSession(outcome, order),
    refusal: refusal(outcome.stderr, settings, secrets),
  };
}

function notEnded(
  outcome: Exclude<CommandOutcome, { kind: 'exited' }>,
  settings: IpmiSettings,
  timeout: Millis,
): Failed {
  switch (outcome.kind) {
    case 'not-started':
      return failed(
        'missing',
        `${settings.program} can't be run: ${outcome.reason} (is the package ipmitool installed?)`,
      );
    case 'timed-out':
      return failed(
        'timeout',
        openedBefore(outcome.stderr) ? stalled(settings, timeout) : silence(settings, timeout),
      );
    case 'cancelled':
      return CALLED_OFF;
    case 'signalled':
      return failed('signal', `${settings.program} was killed by ${outcome.signal}`);
  }
}
