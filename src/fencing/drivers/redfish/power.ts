/** Reads and switches the power of a system. */
import { type Millis, pause } from '#src/base/ports.ts';
import { type Answer, type Latency, OUT_OF_TURN } from '#src/fencing/drivers/driver.ts';
import { asDiscovery, readChassis, readSystem, withSystem } from './discovery.ts';
import { type Call, sendAuthenticated } from './login.ts';
import { CallFailure, invalid, type Reply, refusal, showPath } from './messages.ts';
import { field, isPowered, label } from './resources.ts';

/** How long a refused power-off command is repeated before the next method is tried. */
const REPEAT_FOR: Millis = 10_000;
/** The pause before a repetition. It is shorter than the margin of a turn in the fence race. */
const REPEAT_AFTER: Millis = 500;

type Power = Extract<Answer, { readonly kind: 'power' }>;

/**
 * Reads off only if the system and its chassis both report `Off`. On OpenBMC, the system's state describes the host's
 * software, and only the chassis reports the power. Vendors rename OpenBMC, so the rule applies to every BMC except iLO.
 */
export async function readPower(call: Call): Promise<Power> {
  const { learned, settings } = call;
  const system = await readSystem(call);
  const on = powerOf(call, system, 'system');
  const systemMs = learned.responseMs;
  const result = (requests: number): Power => ({
    kind: 'power',
    on,
    latency: latencyOf(call, systemMs, requests),
  });
  if (on) learned.hasReportedOutage = false;
  if (settings.ignoresChassis || isIlo(system)) return result(1);
  // The first check also reads the chassis of a running system, so that a fence does not have to discover it.
  if (on && learned.chassis !== undefined) return result(learned.chassis === null ? 1 : 2);
  const chassis = await (on ? asDiscovery(call, () => readChassis(call, system)) : readChassis(call, system));
  if (!learned.chassis) return result(1);
  // The property is optional, and iLO 4 omits it. OpenBMC omits it only while it cannot determine the state.
  learned.chassis.hasPowerState ||= field(chassis, 'PowerState') !== undefined;
  if (on || !learned.chassis.hasPowerState || !powerOf(call, chassis, 'chassis')) return result(2);
  const doubt =
    `the system reports Off, but its chassis ${showPath(learned.chassis.path)} reports ${label(chassis, 'PowerState')}. ` +
    'If the host is off and the BMC is not based on OpenBMC, add ignore_chassis="yes" to the fence device with `picket config edit`';
  return { ...result(2), on: true, doubt };
}

/** Only iLO reports the state of the firmware's self-test in this form. HPE's builds of OpenBMC must not match. */
function isIlo(system: unknown): boolean {
  return label(system, 'Oem', 'Hpe', 'PostState') !== undefined;
}

/** `requests` is the number of requests in a reading of off. */
function latencyOf({ learned, account }: Call, responseMs: Millis, requests: number): Latency {
  const [opening, each] = learned.closesConnections
    ? [0, learned.handshakeMs + responseMs]
    : [learned.handshakeMs, responseMs];
  const logins = account.scheme === 'session' ? 1 : 0;
  return { readingMs: opening + (logins + requests) * each, fenceMs: (1 + 2 * requests) * each };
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
  let reply = await reset(call, 'ForceOff');
  if (reply === undefined) return OUT_OF_TURN;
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
  while ((await readPower(call)).on) await pause(call.ports.clock, REPEAT_AFTER, call.stop);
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
    return (await readPower(call)).on;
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
