/** Runs ipmitool within the limit on failed logins and the remainder of the device's timeout. */
import type { CommandOutcome, Millis } from '#src/base/ports.ts';
import { CALLED_OFF, type Failed, failed, OUT_OF_TURN, runTool } from '#src/fencing/drivers/driver.ts';
import type { Call, Run } from './call.ts';
import { type IpmiCommand, type IpmitoolCall, ipmitoolCall } from './ipmitool-call.ts';
import { refusal, refusalIn, silence, stalled } from './messages.ts';
import { type Candidate, limitOf, maxLoginWait, type Ran } from './negotiate.ts';
import { openedBefore, readSession, type SessionOutput } from './session.ts';
import type { IpmiSettings } from './settings.ts';

const NO_SHELL = /shell is disabled/i;

export type Exited = Omit<Ran, 'session'> & { readonly output: SessionOutput };

export async function runIpmitool(candidate: Candidate, order: IpmiCommand): Promise<Run> {
  const { call, suite, listening } = candidate;
  const { ports, settings, learned } = call;
  const useShell = !learned.noShell;
  const exited = await execIpmitool(call, (password) =>
    order !== 'status' && ports.isInTurn?.() === false
      ? OUT_OF_TURN
      : ipmitoolCall(settings, password, suite, listening, order, useShell),
  );
  if (exited.kind === 'failed') return exited;
  if (order === 'off' && useShell && NO_SHELL.test(exited.output.stderr)) {
    learned.noShell = true;
    return runIpmitool(candidate, order);
  }
  return { ...exited, session: readSession(exited.output, order) };
}

/** `prepare` is called immediately before ipmitool starts, and can prevent that. */
export async function execIpmitool(
  call: Call,
  prepare: (password: string) => IpmitoolCall | Failed,
): Promise<Exited | Failed> {
  const { ports, settings, left, cancel } = call;
  const password = await call.password();
  if (password.kind === 'failed') return password;
  const limit = limitOf(call, password.text);
  const run = async (): Promise<Exited | Failed> => {
    const prepared = prepare(password.text);
    if ('failure' in prepared) return prepared;
    const { args, env, input } = prepared;
    const timeout = left();
    const command = { file: settings.program, args, env, timeout, ...(input !== undefined && { input }) };
    const output = await runTool(ports, command, cancel);
    if (output.kind !== 'exited') return abnormalExit(output, settings, timeout);
    const secrets = { ...call.device.attributes, password: password.text, kg_secret: settings.kg ?? '' };
    const cause = refusalIn(output.stderr);
    const message = refusal(output.stderr, settings, secrets);
    if (cause === 'password') return limit.refused(message);
    if (output.code === 0 && cause === undefined) limit.accepted();
    return { kind: 'ran', output, cause, refusal: message };
  };
  return limit.attempt(run, maxLoginWait(call), cancel);
}

function abnormalExit(
  outcome: Exclude<CommandOutcome, { kind: 'exited' }>,
  settings: IpmiSettings,
  timeout: Millis,
): Failed {
  switch (outcome.kind) {
    case 'not-started':
      return failed(
        'missing',
        `cannot run ${settings.program}: ${outcome.reason} (is the ipmitool package installed?)`,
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
