/**
 * Runs one fence agent once and reads its answer, by the protocol of the fence-agents project: parameters on standard
 * input, the answer in the exit code. Passwords go over standard input only: never in argv, environment or log.
 */

import type { FenceDevice } from '#src/config/model.ts';
import { withPresentNames } from '#src/fencing/drivers/attributes.ts';
import {
  AGENT_PATH,
  type AgentAction,
  type Answer,
  CALLED_OFF,
  type FenceDriver,
  failed,
  type ProgramPorts,
  runTool,
} from '#src/fencing/drivers/driver.ts';
import { lastOutput, meaningfulLines, seconds } from '#src/fencing/drivers/output.ts';
import type { CommandOutcome } from '#src/host/ports.ts';

export const programDriver: FenceDriver = { call: runProgram, ask: runProgram, waitsForPower: true };

async function runProgram(
  ports: ProgramPorts,
  device: FenceDevice,
  action: AgentAction,
  nodeName: string,
  cancel?: AbortSignal,
): Promise<Answer> {
  if (device.agent.includes('/') && !device.agent.startsWith('/')) {
    return failed('missing', `agent ${device.agent}: give a program name or an absolute path`);
  }
  const input = agentInput(device, action, nodeName);
  if (input.kind === 'unfit') return failed('refused', input.reason);

  const command = { file: device.agent, args: [], input: input.text, timeout: device.timeout };
  return readOutcome(await runTool(ports, command, cancel), device, action);
}

/** The meaning of an agent's end. Pure. */
export function readOutcome(outcome: CommandOutcome, device: FenceDevice, action: AgentAction): Answer {
  switch (outcome.kind) {
    case 'not-started':
      return failed(
        'missing',
        `${device.agent} can't be run: ${outcome.reason} (looked in ${AGENT_PATH}; is fence-agents installed?)`,
      );
    case 'timed-out': {
      const words = lastOutput(outcome, device.attributes);
      return failed(
        'timeout',
        `no answer from ${device.agent} within ${seconds(device.timeout)}${words === '' ? '' : `: ${words}`}`,
      );
    }
    case 'cancelled':
      return CALLED_OFF;
    case 'signalled':
      return failed('signal', `${device.agent} was killed by ${outcome.signal}`);
    case 'exited': {
      const reason = `${lastOutput(outcome, device.attributes) || 'it gave no reason'} [exit code ${outcome.code}]`;
      if (action === 'status') return readPower(outcome, reason);
      if (outcome.code === 0) return { kind: 'ok', text: outcome.stdout };
      // Agents whose monitor is their status say 2 for a node that is off: the device answers, and that was the
      // question.
      if (action === 'monitor' && outcome.code === 2) return { kind: 'ok', text: outcome.stdout };
      return refused(outcome, reason);
    }
  }
}

/** Errors with which the fence agents and their libraries report a network failure. */
const UNREACHABLE = /timed out(?! waiting)|unreachable|no (?:answer|response)/i;

function refused({ stdout, stderr }: Extract<CommandOutcome, { kind: 'exited' }>, reason: string): Answer {
  const isUnreachable = UNREACHABLE.test(stderr) || UNREACHABLE.test(stdout);
  return { kind: 'failed', failure: 'refused', reason, ...(isUnreachable && { unreachable: true }) };
}

/**
 * Exit codes of status: 0 on, 2 off, 1 error. Off is the answer on which services start elsewhere, so it must not
 * come about by accident: shells and option parsers also exit 2 when they choke, then with a complaint on stderr.
 */
function readPower(outcome: Extract<CommandOutcome, { kind: 'exited' }>, reason: string): Answer {
  const said = saidPower(outcome.stdout);
  const garbage = (why: string): Answer => failed('garbage', `${why}: ${reason}`);
  switch (outcome.code) {
    case 0:
      return said === 'off' ? garbage('status exits 0 (on) but prints off') : { kind: 'power', on: true };
    case 1:
      return refused(outcome, reason);
    case 2:
      if (said === 'on') return garbage('status exits 2 (off) but prints on');
      if (said === undefined && meaningfulLines(outcome.stderr).length > 0) {
        return garbage('status exits 2 (off) but prints an error and no status');
      }
      return { kind: 'power', on: false };
    default:
      return garbage('status must exit 0 (on), 2 (off) or 1 (error)');
  }
}

/** Power as standard output has it (`Status: OFF`, `Chassis power = On`); undefined if it does not say. */
function saidPower(stdout: string): 'on' | 'off' | undefined {
  const said = [...stdout.matchAll(/(?:status|power)[^\n]*?\b(on|off)\b/gi)].at(-1)?.[1]?.toLowerCase();
  return said === 'on' || said === 'off' ? said : undefined;
}

export type AgentInput =
  | { readonly kind: 'input'; readonly text: string }
  /** An attribute does not fit into one line, or would say something else. */
  | { readonly kind: 'unfit'; readonly reason: string };

/** Other spellings of `action`; the agents' library takes the last one it reads. */
const ACTION_NAMES: ReadonlySet<string> = new Set(['action', 'option', 'operation']);

const KEY = /^[A-Za-z_][A-Za-z0-9_.:-]*$/;

/**
 * Follows the fence agent API of the fence-agents project: attributes first (dropped ones under their present name),
 * then `nodename` unless the device sets it, the action last, so that no attribute can replace it. A line break in a
 * value would smuggle in a further line and is refused.
 */
export function agentInput(device: FenceDevice, action: AgentAction, nodeName: string): AgentInput {
  const attributes = withPresentNames(device.agent, device.attributes);
  const given = Object.entries(attributes).filter(([key]) => !ACTION_NAMES.has(key));
  const node: readonly (readonly [string, string])[] =
    device.attributes['nodename'] === undefined && nodeName !== '' ? [['nodename', nodeName]] : [];
  const lines = [...given, ...node, ['action', action] as const];
  for (const [key, value] of lines) {
    if (!KEY.test(key))
      return {
        kind: 'unfit',
        reason: `attribute name ${JSON.stringify(key)} can't be given to a fence agent`,
      };
    if (/[\n\r\0]/.test(value))
      return { kind: 'unfit', reason: `attribute ${key} contains a line break or a NUL; remove it` };
  }
  return { kind: 'input', text: lines.map(([key, value]) => `${key}=${value}\n`).join('') };
}
