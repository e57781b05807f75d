/** Reads and switches the power of a system. */

import { type Answer, OUT_OF_TURN } from '#src/fencing/drivers/driver.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { keepPrepared, usePrepared } from './call.ts';
import { asDiscovery, readChassis, readSystem, withSystem } from './discovery.ts';
import { type Call, sendAuthenticated } from './login.ts';
import { CallFailure, invalid, type Reply, refusal } from './messages.ts';
import { field, isPowered, label } from './resources.ts';

/** How long a refused power-off command is repeated before the next method is tried. */
const REPEAT_FOR: Millis = 10_000;
/** The pause before a repetition. It is shorter than the margin of a turn in the fence race. */
const REPEAT_AFTER: Millis = 500;

/**
 * Returns false only if the system and its chassis both report `Off`. On OpenBMC, the system's state describes the
 * host's software, and only the chassis reports the power.
 */
export async function readPower(call: Call): Promise<boolean> {
  const { learned } = call;
  const system = await readSystem(call);
  const isOn = powerOf(call, system, 'system');
  if (isOn) learned.hasReportedOutage = false;
  // The first check also reads the chassis of a running system, so that a fence does not have to discover it.
  if (isOn && learned.chassis !== undefined) return true;
  const chassis = await (isOn
    ? asDiscovery(call, () => readChassis(call, system))
    : readChassis(call, system));
  if (!learned.chassis) return isOn;
  // The property is optional, and iLO 4 omits it. OpenBMC omits it only while it cannot determine the state.
  learned.chassis.hasPowerState ||= field(chassis, 'PowerState') !== undefined;
  return isOn || (learned.chassis.hasPowerState && powerOf(call, chassis, 'chassis'));
}

function powerOf({ settings }: Call, resource: unknown, name: string): boolean {
  const isOn = isPowered(resource);
  if (isOn !== undefined) return isOn;
  const state = label(resource, 'PowerState');
  const what = state === undefined ? 'no power state' : `the unknown power state ${JSON.stringify(state)}`;
  throw invalid(settings, `reports ${what} for the ${name}`);
}

export async function powerOff(call: Call): Promise<Answer> {
  const { clock } = call.ports;
  usePrepared(call);
  let reply = await reset(call, 'ForceOff');
  if (reply === undefined) {
    keepPrepared(call);
    return OUT_OF_TURN;
  }
  const until = clock.now() + REPEAT_FOR;
  // A BMC that is starting may report off and discard commands. The caller cannot see the failures within this call,
  // so the command is repeated only after a reading of on, and an "off" after a failure is reported as an outage.
  let hasFailed = false;
  while (!isAccepted(reply)) {
    if (!isTemporary(reply)) throw refusal(call.settings, 'ForceOff', reply);
    // A BMC may always return 500 for a host that is off. Reporting that every time would keep "off" from becoming stable.
    hasFailed ||= reply.status > 500 || (reply.status === 500 && call.learned.hasReportedOutage !== true);
    const isOn = await tryReadPower(call);
    if (isOn === false && hasFailed) {
      call.learned.hasReportedOutage = true;
      throw invalid(call.settings, 'reports off after it was unavailable, and may have restarted');
    }
    if (isOn === false) return { kind: 'ok', text: '', readOff: true };
    hasFailed = isOn === undefined;
    if (clock.now() >= until) throw refusal(call.settings, 'ForceOff', reply);
    await pause(clock, REPEAT_AFTER, call.stop);
    if (!hasFailed && call.ports.isInTurn?.() !== false) reply = (await reset(call, 'ForceOff')) ?? reply;
  }
  return { kind: 'ok', text: '' };
}

/** Sends the command once, because the fence job verifies and repeats a power-on. */
export async function powerOn(call: Call): Promise<Answer> {
  const reply = await reset(call, 'On');
  if (reply === undefined) return OUT_OF_TURN;
  if (isAccepted(reply) || (isTemporary(reply) && (await tryReadPower(call)) === true))
    return { kind: 'ok', text: '' };
  throw refusal(call.settings, 'the power-on command', reply);
}

export async function powerCycle(call: Call): Promise<Answer> {
  const answer = await powerOff(call);
  if (answer.kind === 'failed') return answer;
  while (await readPower(call)) await pause(call.ports.clock, REPEAT_AFTER, call.stop);
  return powerOn(call);
}

/** Returns undefined if the node's turn in the fence race has ended. */
async function reset(call: Call, type: 'ForceOff' | 'On'): Promise<Reply | undefined> {
  try {
    return await withSystem(call, ({ reset: path }) =>
      sendAuthenticated(call, { method: 'POST', path, body: { ResetType: type }, isCommand: true }),
    );
  } catch (error) {
    if (error instanceof CallFailure && error.failed === OUT_OF_TURN) return undefined;
    throw error;
  }
}

/** A busy BMC may refuse the reading as well as the command. */
async function tryReadPower(call: Call): Promise<boolean | undefined> {
  try {
    return await readPower(call);
  } catch (error) {
    if (error instanceof CallFailure && ['refused', 'garbage'].includes(error.failed.failure))
      return undefined;
    throw error;
  }
}

function isAccepted({ status }: Reply): boolean {
  return status >= 200 && status < 300;
}

/** BMCs respond with 400 or 409 if the power is already in that state, or too soon after another command. */
function isTemporary({ status }: Reply): boolean {
  return status === 400 || status === 409 || status === 429 || status >= 500;
}
