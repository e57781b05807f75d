/**
 * The built-in fence_ipmi: switches and reads power through a BMC. It speaks IPMI itself (lan/), and runs ipmitool for
 * what that can't.
 *
 * Calls are quick first, then patient. A BMC that is there answers the first question of a session within milliseconds;
 * two seconds of silence mean that it is not, and the next method gets its turn. A BMC that was silent gets more time
 * when it is asked the like again within a minute, and always from then on if it did answer. A BMC that has opened a
 * session and then falls silent is alive: it gets the rest of the device's timeout.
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
  runTool,
} from '#src/fencing/drivers/driver.ts';
import type { CommandOutcome, Millis } from '#src/host/ports.ts';
import { type Call, type Run, usesIpmitool, withCall } from './call.ts';
import { type IpmiOrder, ipmitoolCall } from './ipmitool-call.ts';
import { ATTENTIVE, firstAnswers, type Listening, PATIENT, quick, UNHURRIED } from './listening.ts';
import { suitesFor } from './memory.ts';
import { noSession, noSuite, refusal, silence, stalled } from './messages.ts';
import { IPMI_METADATA } from './metadata.ts';
import { runLan } from './run-lan.ts';
import { openedBefore, readSession, type Session } from './session.ts';
import { fitsEnvironment, type IpmiSettings, readSettings } from './settings.ts';

const ASKED_AGAIN_WITHIN: Millis = 60_000;
const ORDERS: Readonly<Record<Exclude<AgentAction, AgentQuestion>, IpmiOrder>> = {
  off: 'off',
  on: 'on',
  reboot: 'cycle',
  status: 'status',
  monitor: 'status',
};

interface Task extends Call {
  readonly order: IpmiOrder;
}

const NO_SHELL = /shell is disabled/i;

/** Answers what needs no BMC. */
export function askIpmi({ attributes }: FenceDevice, question: AgentQuestion): Answer {
  if (question === 'metadata') return { kind: 'ok', text: IPMI_METADATA };
  const settings = readSettings(attributes);
  return settings.kind === 'unfit' ? failed('refused', settings.reason) : { kind: 'ok', text: '' };
}

/** Never rejects; settles within the device's timeout and the seconds it takes to kill ipmitool. */
export async function callIpmi(
  ports: AgentPorts,
  device: FenceDevice,
  action: AgentAction,
  _node: string,
  cancel?: AbortSignal,
): Promise<Answer> {
  if (action === 'metadata' || action === 'validate-all') return askIpmi(device, action);
  const answer = await withCall(ports, device, cancel, (call) =>
    carryOut({ ...call, order: ORDERS[action] }),
  );
  return action === 'monitor' && answer.kind === 'power' ? { kind: 'ok', text: '' } : answer;
}

async function carryOut(call: Task): Promise<Answer> {
  const { learned, settings, ports, left } = call;
  if (call.cancel?.aborted === true) return CALLED_OFF;
  // The time of a password_script must not make the BMC look slow.
  if (call.keeper.next === undefined) await call.password();
  const suites = suitesFor(settings, learned);
  const again = ports.clock.now() - (learned.silentAt[kindOf(call)] ?? -Infinity) < ASKED_AGAIN_WITHIN;
  const first = await throughSuites(call, suites, learned.slow || again ? ATTENTIVE : quick(settings));
  if (first.kind !== 'unopened') return first;
  const second = left() > 0 ? await throughSuites(call, first.suites, UNHURRIED) : first;
  return second.kind === 'unopened' ? failed('refused', noSession(settings, first.suites)) : second;
}

function kindOf({ order }: Task): 'reading' | 'order' {
  return order === 'status' ? 'reading' : 'order';
}

/** One session: Picket's own, or that of ipmitool where the settings or the BMC's ways need it. */
async function inSession(call: Call, suite: string, listening: Listening, order: IpmiOrder): Promise<Run> {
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

/** The BMC answers, but opened no session with these suites. */
interface Unopened {
  readonly kind: 'unopened';
  readonly suites: readonly string[];
}

/** Tries suite after suite until one opens a session. `saidOld`: the BMC has just said that it only knows IPMI 1.5. */
async function throughSuites(
  call: Task,
  suites: readonly string[],
  listening: Listening,
  saidOld = false,
): Promise<Answer | Unopened> {
  const { learned, settings, ports, left } = call;
  const unopened: string[] = [];
  for (const suite of suites) {
    const asked = ports.clock.now();
    const run = await inSession(call, suite, listening, call.order);
    if (run.kind === 'failed') return run;
    const { session } = run;
    if (session.kind !== 'hindered') {
      learned.suite = suite;
      learned.silentAt = {};
      learned.slow = ports.clock.now() - asked > 2 * settings.patience;
      return meaning(session);
    }
    switch (session.by) {
      case 'suite':
        break;
      case 'no-session':
        unopened.push(suite);
        break;
      case 'silent':
        // Only every other silence is remembered: a BMC that is gone for good must not hold up the next method for
        // long.
        if (listening === ATTENTIVE) delete learned.silentAt[kindOf(call)];
        else learned.silentAt[kindOf(call)] = asked;
        learned.slow = false;
        return failed('silent', silence(settings, firstAnswers(listening)));
      case 'stalled':
        learned.suite = suite;
        return patiently(call, suite, asked);
      case 'only-old':
        // The BMC may have come back between the two first questions: then it is there now, and answers both.
        if (!saidOld && left() > 0) return throughSuites(call, suites, listening, true);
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
 * Asks on after a BMC fell silent in its session. The order may be under way: a slow BMC must not get it twice, as it
 * might take as long for each. So the power is read first.
 */
async function patiently(call: Task, suite: string, asked: Millis): Promise<Answer> {
  const { ports, settings, order, left } = call;
  const gaveUp = (): Answer => failed('timeout', stalled(settings, ports.clock.now() - asked));
  const orders: readonly IpmiOrder[] = order === 'off' || order === 'on' ? ['status', order] : [order];
  if (order === 'cycle') return gaveUp();
  for (const next of orders) {
    if (left() <= 0) return gaveUp();
    const run = await inSession(call, suite, PATIENT, next);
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

/** Runs ipmitool once for fence_ipmi, within what is left of the device's timeout. */
async function runIpmitool(call: Call, suite: string, listening: Listening, order: IpmiOrder): Promise<Run> {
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
