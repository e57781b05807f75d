/**
 * The built-in fence_ipmi, which switches and reads the power through a BMC. It implements IPMI itself (lan/), and
 * falls back to ipmitool for anything that it does not support.
 *
 * Timeouts start short and grow. A working BMC responds to the first request within milliseconds, so after two seconds
 * without a response the next method is tried. The BMC gets more time if the same kind of call is repeated within a
 * minute, and keeps the longer timeout if it then responds. A BMC that opens a session and then stops responding is
 * alive, so it gets the rest of the device's timeout.
 */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import {
  type AgentAction,
  type AgentPorts,
  type AgentQuestion,
  type Answer,
  CALLED_OFF,
  failed,
} from '#src/fencing/drivers/driver.ts';
import { type Call, type Run, usesIpmitool, withCall } from './call.ts';
import type { IpmiCommand } from './ipmitool-call.ts';
import { silence, stalled } from './messages.ts';
import { IPMI_METADATA } from './metadata.ts';
import { type Candidate, negotiate } from './negotiate.ts';
import { runIpmitool } from './run-ipmitool.ts';
import { runLan } from './run-lan.ts';
import type { Session } from './session.ts';
import { fitsEnvironment, readSettings } from './settings.ts';
import { ATTENTIVE, firstResponseTimeout, initialTimeout, type Listening, LONG_WAIT } from './timeouts.ts';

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
  const order = COMMANDS[action];
  // The sensors leave enough sessions free for a reading, and would otherwise log in again after each device check.
  const answer = await withCall(
    ports,
    device,
    cancel,
    (call) => execute({ ...call, order }),
    order === 'status',
  );
  return action === 'monitor' && answer.kind === 'power' ? { kind: 'ok', text: '' } : answer;
}

async function execute(call: Task): Promise<Answer> {
  const { learned, settings, ports } = call;
  if (call.cancel?.aborted === true) return CALLED_OFF;
  // The run time of a password_script must not be attributed to the BMC.
  if (call.keeper.next === undefined) await call.password();
  const again = ports.clock.now() - (learned.silentAt[kindOf(call)] ?? -Infinity) < RETRY_WINDOW;
  return logInAndRun(call, again ? ATTENTIVE : initialTimeout(settings, learned));
}

function kindOf({ order }: Task): 'reading' | 'order' {
  return order === 'status' ? 'reading' : 'order';
}

/** Runs one session with the built-in client, or with ipmitool if the settings or the BMC require it. */
async function inSession(candidate: Candidate, order: IpmiCommand): Promise<Run> {
  const { call, suite, listening } = candidate;
  if (usesIpmitool(call)) return runIpmitool(candidate, order);
  const own = await runLan(call, suite, listening, order);
  if (own.kind !== 'foreign') return own;
  if (!fitsEnvironment(call.settings.kg)) return failed('refused', own.reason);
  const run = await runIpmitool(candidate, order);
  if (run.kind === 'failed' && run.failure === 'missing')
    return failed('missing', `${own.reason}; ${run.reason}`);
  call.learned.foreign = run.kind === 'ran' && run.session.kind !== 'hindered';
  return run;
}

/** `reportedV15` is set on the retry after the BMC has claimed to support only IPMI 1.5. */
async function logInAndRun(call: Task, listening: Listening, reportedV15 = false): Promise<Answer> {
  const { learned, settings, ports, left } = call;
  const found = await negotiate(call, listening, (candidate) => inSession(candidate, call.order));
  if (found.kind === 'failed') return found;
  const { run, startedAt } = found;
  const { session } = run;
  if (session.kind !== 'hindered') {
    learned.silentAt = {};
    learned.slow = ports.clock.now() - startedAt > 2 * settings.replyTimeout;
    return meaning(session);
  }
  if (session.by === 'silent') {
    // A recorded timeout makes the next call wait longer. Clear the record once that longer wait has also timed out,
    // so that a dead BMC does not delay the next fence method every time.
    if (listening === ATTENTIVE) delete learned.silentAt[kindOf(call)];
    else learned.silentAt[kindOf(call)] = startedAt;
    learned.slow = false;
    return failed('silent', silence(settings, firstResponseTimeout(found.listening)));
  }
  if (session.by === 'stalled') return retryAfterStall(found.call, found.suite, startedAt);
  // A BMC that was restarting may have missed the IPMI 2.0 request and answered only the next one, so retry once.
  if (session.by === 'only-old' && !reportedV15 && left() > 0) return logInAndRun(call, listening, true);
  return failed('refused', run.refusal);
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
    const run = await inSession({ call, suite, listening: LONG_WAIT }, next);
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
