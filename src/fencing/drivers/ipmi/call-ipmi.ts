/**
 * The built-in fence_ipmi, which switches and reads the power through a BMC. It implements IPMI itself (lan/), and
 * falls back to ipmitool for anything that it does not support.
 *
 * Timeouts start short and grow. A working BMC responds to the first request within milliseconds, so after two seconds
 * without a response the next method is tried. The BMC gets more time if the same kind of call is repeated within a
 * minute, and keeps the longer timeout if it then responds. A BMC that opens a session and then stops responding is
 * alive, so it gets the rest of the device's timeout.
 */

import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentAction,
  type AgentPorts,
  type AgentQuestion,
  type Answer,
  CALLED_OFF,
  type Failed,
  failed,
  OUT_OF_TURN,
  runTool,
} from '#src/fencing/drivers/driver.ts';
import type { CommandOutcome, Millis } from '#src/host/ports.ts';
import { type Call, type Run, usesIpmitool, withCall } from './call.ts';
import { type IpmiCommand, ipmitoolCall } from './ipmitool-call.ts';
import { suitesFor } from './memory.ts';
import { noSession, noSuite, refusal, silence, stalled } from './messages.ts';
import { IPMI_METADATA } from './metadata.ts';
import { runLan } from './run-lan.ts';
import { openedBefore, readSession, type Session } from './session.ts';
import { fitsEnvironment, type IpmiSettings, readSettings } from './settings.ts';
import { ATTENTIVE, firstResponseTimeout, type Listening, LONG_WAIT, quick, UNHURRIED } from './timeouts.ts';

const RETRY_WINDOW: Millis = 60_000;
const COMMANDS: Readonly<Record<Exclude<AgentAction, AgentQuestion>, IpmiCommand>> = {
  off: 'off',
  on: 'on',
  reboot: 'cycle',
  status: 'status',
  monitor: 'status',
};

interface Task extends Call {
  readonly order: IpmiCommand;
}

const NO_SHELL = /shell is disabled/i;

/** Handles the actions that do not contact the BMC. */
export function askIpmi({ attributes }: FenceDevice, question: AgentQuestion): Answer {
  if (question === 'metadata') return { kind: 'ok', text: IPMI_METADATA };
  const settings = readSettings(attributes);
  return settings.kind === 'unfit' ? failed('refused', settings.reason) : { kind: 'ok', text: '' };
}

/** Never rejects. Settles within the device's timeout plus the time needed to kill ipmitool. */
export async function callIpmi(
  ports: AgentPorts,
  device: FenceDevice,
  action: AgentAction,
  _node: string,
  cancel?: AbortSignal,
): Promise<Answer> {
  if (action === 'metadata' || action === 'validate-all') return askIpmi(device, action);
  const answer = await withCall(ports, device, cancel, (call) =>
    execute({ ...call, order: COMMANDS[action] }),
  );
  return action === 'monitor' && answer.kind === 'power' ? { kind: 'ok', text: '' } : answer;
}

async function execute(call: Task): Promise<Answer> {
  const { learned, settings, ports, left } = call;
  if (call.cancel?.aborted === true) return CALLED_OFF;
  // The run time of a password_script must not be attributed to the BMC.
  if (call.keeper.next === undefined) await call.password();
  const suites = suitesFor(settings, learned);
  const again = ports.clock.now() - (learned.silentAt[kindOf(call)] ?? -Infinity) < RETRY_WINDOW;
  const first = await throughSuites(call, suites, learned.slow || again ? ATTENTIVE : quick(settings));
  if (first.kind !== 'unopened') return first;
  const second = left() > 0 ? await throughSuites(call, first.suites, UNHURRIED) : first;
  return second.kind === 'unopened' ? failed('refused', noSession(settings, first.suites)) : second;
}

function kindOf({ order }: Task): 'reading' | 'order' {
  return order === 'status' ? 'reading' : 'order';
}

/** Runs one session with the built-in client, or with ipmitool if the settings or the BMC require it. */
async function inSession(call: Call, suite: string, listening: Listening, order: IpmiCommand): Promise<Run> {
  if (usesIpmitool(call)) return runIpmitool(call, suite, listening, order);
  const own = await runLan(call, suite, listening, order);
  if (own.kind !== 'foreign') return own;
  if (!fitsEnvironment(call.settings.kg)) return failed('refused', own.reason);
  const run = await runIpmitool(call, suite, listening, order);
  if (run.kind === 'failed' && run.failure === 'missing')
    return failed('missing', `${own.reason}; ${run.reason}`);
  call.learned.foreign = run.kind === 'ran' && run.session.kind !== 'hindered';
  return run;
}

/** The BMC responds, but did not open a session with these cipher suites. */
interface Unopened {
  readonly kind: 'unopened';
  readonly suites: readonly string[];
}

/**
 * Tries each cipher suite until one opens a session. `reportedV15` is set on the retry after the BMC has claimed to
 * support only IPMI 1.5.
 */
async function throughSuites(
  call: Task,
  suites: readonly string[],
  listening: Listening,
  reportedV15 = false,
): Promise<Answer | Unopened> {
  const { learned, settings, ports, left } = call;
  const unopened: string[] = [];
  for (const suite of suites) {
    const startedAt = ports.clock.now();
    const run = await inSession(call, suite, listening, call.order);
    if (run.kind === 'failed') return run;
    const { session } = run;
    if (session.kind !== 'hindered') {
      learned.suite = suite;
      learned.silentAt = {};
      learned.slow = ports.clock.now() - startedAt > 2 * settings.replyTimeout;
      return meaning(session);
    }
    switch (session.by) {
      case 'suite':
        break;
      case 'no-session':
        unopened.push(suite);
        break;
      case 'silent':
        // A recorded timeout makes the next call wait longer. Clear the record once that longer wait has also timed
        // out, so that a dead BMC does not delay the next fence method every time.
        if (listening === ATTENTIVE) delete learned.silentAt[kindOf(call)];
        else learned.silentAt[kindOf(call)] = startedAt;
        learned.slow = false;
        return failed('silent', silence(settings, firstResponseTimeout(listening)));
      case 'stalled':
        learned.suite = suite;
        return retryAfterStall(call, suite, startedAt);
      case 'only-old':
        // A BMC that was restarting may have missed the IPMI 2.0 request and answered only the next one, so retry once.
        if (!reportedV15 && left() > 0) return throughSuites(call, suites, listening, true);
        return failed('refused', run.refusal);
      case 'refused':
      case 'denied':
        return failed('refused', run.refusal);
    }
  }
  return unopened.length > 0
    ? { kind: 'unopened', suites: unopened }
    : failed('refused', noSuite(settings, suites));
}

/**
 * Retries after a BMC stopped responding within a session. The power is read first, because the command may still be in
 * progress, and a slow BMC might take just as long to execute it a second time.
 */
async function retryAfterStall(call: Task, suite: string, startedAt: Millis): Promise<Answer> {
  const { ports, settings, order, left } = call;
  const gaveUp = (): Answer => failed('timeout', stalled(settings, ports.clock.now() - startedAt));
  const orders: readonly IpmiCommand[] = order === 'off' || order === 'on' ? ['status', order] : [order];
  if (order === 'cycle') return gaveUp();
  for (const next of orders) {
    if (left() <= 0) return gaveUp();
    const run = await inSession(call, suite, LONG_WAIT, next);
    if (run.kind === 'failed') return run.failure === 'timeout' ? gaveUp() : run;
    const { session } = run;
    if (session.kind === 'hindered') {
      if (session.by !== 'denied' && session.by !== 'refused') return gaveUp();
      return failed('refused', run.refusal);
    }
    if (session.kind === 'taken' || order === 'status') return meaning(session);
    if (session.on === (order === 'on')) return { kind: 'ok', text: '', readOff: !session.on };
  }
  return gaveUp();
}

function meaning(session: Exclude<Session, { kind: 'hindered' }>): Answer {
  if (session.kind === 'power') return { kind: 'power', on: session.on };
  return { kind: 'ok', text: '', readOff: session.on === false };
}

/** Runs ipmitool once, within the remainder of the device's timeout. */
async function runIpmitool(
  call: Call,
  suite: string,
  listening: Listening,
  order: IpmiCommand,
): Promise<Run> {
  const { ports, settings, learned, left, cancel } = call;
  const given = await call.password();
  if (given.kind === 'failed') return given;
  if (order !== 'status' && ports.isInTurn?.() === false) return OUT_OF_TURN;
  const password = given.text;
  const { args, env, input } = ipmitoolCall(settings, password, suite, listening, order, !learned.noShell);
  const timeout = left();
  const command = { file: settings.program, args, env, timeout, ...(input !== undefined && { input }) };
  const outcome = await runTool(ports, command, cancel);
  if (outcome.kind !== 'exited') return abnormalExit(outcome, settings, timeout);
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
