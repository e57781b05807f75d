/** Sends one power command or takes one reading with the built-in IPMI client. */
import { type Millis, pause } from '#src/base/ports.ts';
import { CALLED_OFF, OUT_OF_TURN } from '#src/fencing/drivers/driver.ts';
import { type Call, hindered, type Run } from './call.ts';
import type { IpmiCommand } from './ipmitool-call.ts';
import type { BmcSession } from './lan/bmc-session.ts';
import {
  chassisControl,
  GET_CHASSIS_STATUS,
  INSUFFICIENT_PRIVILEGE,
  readPowerState,
} from './lan/commands.ts';
import type { NotOpened } from './lan/login-result.ts';
import type { Response } from './lan/message.ts';
import { denial, explain, silence, stalled } from './messages.ts';
import { notOpened, obtain, stopped } from './obtain.ts';
import type { Session } from './session.ts';
import { type Listening, responseTimeout } from './timeouts.ts';

/** The login failed for a reason that may not affect ipmitool. */
export interface Foreign {
  readonly kind: 'foreign';
  readonly reason: string;
}

/** The factor by which the acknowledgment timeout grows each time a command is repeated. */
const BACKOFF_FACTOR = 4;
/** The interval between readings while a repetition waits for the next turn. It is shorter than a turn's margin. */
const TURN_INTERVAL: Millis = 250;

export async function runLan(
  call: Call,
  suite: string,
  listening: Listening,
  order: IpmiCommand,
): Promise<Run | Foreign> {
  const got = await obtain(call, suite, responseTimeout(listening));
  if (got.kind === 'failed') return got;
  if (got.kind !== 'live') return call.stop.aborted ? stopped(call, silence) : withoutSession(call, got);
  const { session } = got;
  const run = await (order === 'status'
    ? read(call, session, listening)
    : sendCommand(call, session, listening, order));
  const outcome = run.kind === 'ran' ? run.session : undefined;
  // A session is not reused after a command or an "off" reading, so two "off" readings never come from one session.
  // After a postponed command, the session saves a login in the next turn.
  if (run === OUT_OF_TURN || (outcome?.kind === 'power' && outcome.on)) call.keeper.keep(got);
  else session.close();
  await call.ports.confirmed?.();
  if (call.cancel?.aborted === true) return CALLED_OFF;
  return call.stop.aborted && outcome?.kind === 'hindered' ? stopped(call, stalled) : run;
}

function withoutSession(call: Call, result: NotOpened): Run | Foreign {
  const run = notOpened(call, result);
  if (result.kind !== 'foreign' || run.kind === 'failed') return run;
  // ipmitool verifies responses less strictly. Once the built-in client has worked with this BMC, an unexpected
  // (possibly forged) datagram must not cause a fallback to ipmitool.
  return call.learned.spoken === undefined
    ? { kind: 'foreign', reason: run.refusal }
    : hindered('no-session');
}

async function read(call: Call, session: BmcSession, listening: Listening): Promise<Run> {
  const response = await session.ask(GET_CHASSIS_STATUS, {
    within: responseTimeout(listening),
    cancel: call.stop,
  });
  if (response === undefined) return hindered('stalled');
  const on = readPowerState(response);
  return on === undefined ? denied(call, 'Get Chassis Status', response) : ran({ kind: 'power', on });
}

/**
 * Sends the command. A missing acknowledgment means that a datagram was lost, or that the BMC is busy and would take as
 * long again for a duplicate. The command is therefore only repeated if a reading shows that it had no effect.
 */
async function sendCommand(
  call: Call,
  session: BmcSession,
  listening: Listening,
  order: Exclude<IpmiCommand, 'status'>,
): Promise<Run> {
  const power = async (): Promise<boolean | undefined> => {
    const run = await read(call, session, listening);
    return run.kind === 'ran' && run.session.kind === 'power' ? run.session.on : undefined;
  };
  await call.ports.confirmed?.();
  if (call.ports.isInTurn?.() === false) return OUT_OF_TURN;
  const send = session.order(chassisControl(order));
  call.keeper.ordered();
  for (let within: Millis = listening.seconds * 1_000; ; within *= BACKOFF_FACTOR) {
    await call.ports.confirmed?.();
    const response = await send({ within, cancel: call.stop });
    if (response?.code === 0) return ran({ kind: 'taken', on: order === 'off' ? await power() : undefined });
    if (response !== undefined) return denied(call, 'Chassis Control', response);
    // A repetition also waits for a turn. The readings continue, because a slow BMC may be executing the command.
    for (;;) {
      const on = order === 'cycle' ? undefined : await power();
      if (on === undefined) return hindered('stalled');
      if (on === (order === 'on')) return ran({ kind: 'taken', on });
      if (call.ports.isInTurn?.() !== false) break;
      await pause(call.ports.clock, TURN_INTERVAL, call.stop);
    }
  }
}

function denied({ settings }: Call, command: string, { code }: Response): Run {
  const message =
    code === INSUFFICIENT_PRIVILEGE ? explain('privilege', settings) : denial(settings, command, code);
  return hindered('denied', message);
}

function ran(session: Session): Run {
  return { kind: 'ran', session, refusal: '' };
}
