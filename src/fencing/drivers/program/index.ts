/**
 * Runs an external fence agent with the fence-agents protocol: parameters on standard input, and the result in the exit
 * code. Passwords are only passed on standard input, and never appear in arguments, the environment or the log.
 */
import { durationText } from '#src/base/elapsed-time.ts';
import type { CommandOutcome } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { withCurrentNames } from '#src/fencing/drivers/attributes.ts';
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
import { lastOutput, meaningfulLines } from '#src/fencing/drivers/output.ts';

export const programDriver: FenceDriver = { call: runProgram, ask: runProgram, waitsForPower: true };

async function runProgram(
  ports: ProgramPorts,
  device: FenceDevice,
  action: AgentAction,
  nodeName: string,
  cancel?: AbortSignal,
): Promise<Answer> {
  if (device.agent.includes('/') && !device.agent.startsWith('/')) {
    return failed('missing', `agent ${device.agent} must be a program name or an absolute path`);
  }
  const input = agentInput(device, action, nodeName);
  if (input.kind === 'unfit') return failed('refused', input.reason);

  const command = { file: device.agent, args: [], input: input.text, timeout: device.timeout };
  return readOutcome(await runTool(ports, command, cancel), device, action);
}

/** Interprets the outcome of an agent process. */
export function readOutcome(outcome: CommandOutcome, device: FenceDevice, action: AgentAction): Answer {
  switch (outcome.kind) {
    case 'not-started':
      return failed(
        'missing',
        `cannot run ${device.agent}: ${outcome.reason} (searched ${AGENT_PATH}; is fence-agents installed?)`,
      );
    case 'timed-out': {
      const output = lastOutput(outcome, device.attributes);
      return failed(
        'timeout',
        `${device.agent} timed out after ${durationText(device.timeout)}${output === '' ? '' : `: ${output}`}`,
      );
    }
    case 'cancelled':
      return CALLED_OFF;
    case 'signalled':
      return failed('signal', `${device.agent} was killed by ${outcome.signal}`);
    case 'exited': {
      const reason = `${lastOutput(outcome, device.attributes) || 'no error message'} [exit code ${outcome.code}]`;
      if (action === 'status') return readPower(outcome, reason);
      if (outcome.code === 0) return { kind: 'ok', text: outcome.stdout };
      // Agents that implement monitor as status exit with 2 if the node is off, which still shows that the device
      // works.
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
 * Status exits with 0 for on, 2 for off and 1 for an error. An "off" lets services start elsewhere, so it must never be
 * accidental. Shells and option parsers also exit with 2 on errors, but they print a message on stderr.
 */
function readPower(outcome: Extract<CommandOutcome, { kind: 'exited' }>, reason: string): Answer {
  const printed = printedPower(outcome.stdout);
  const garbage = (why: string): Answer => failed('garbage', `${why}: ${reason}`);
  switch (outcome.code) {
    case 0:
      return printed === 'off'
        ? garbage('status exited with 0 (on) but printed off')
        : { kind: 'power', on: true };
    case 1:
      return refused(outcome, reason);
    case 2:
      if (printed === 'on') return garbage('status exited with 2 (off) but printed on');
      if (printed === undefined && meaningfulLines(outcome.stderr).length > 0) {
        return garbage('status exited with 2 (off) but printed an error instead of a status');
      }
      return { kind: 'power', on: false };
    default:
      return garbage('status must exit with 0 (on), 2 (off) or 1 (error)');
  }
}

/** Extracts the power state from standard output, such as `Status: OFF` or `Chassis power = On`. */
function printedPower(stdout: string): 'on' | 'off' | undefined {
  const printed = [...stdout.matchAll(/(?:status|power)[^\n]*?\b(on|off)\b/gi)].at(-1)?.[1]?.toLowerCase();
  return printed === 'on' || printed === 'off' ? printed : undefined;
}

export type AgentInput =
  | { readonly kind: 'input'; readonly text: string }
  /** An attribute does not fit on one line, or would change the meaning of the input. */
  | { readonly kind: 'unfit'; readonly reason: string };

/** The aliases of `action`. The agents' library uses the last one that it reads. */
const ACTION_NAMES: ReadonlySet<string> = new Set(['action', 'option', 'operation']);

const KEY = /^[A-Za-z_][A-Za-z0-9_.:-]*$/;

/**
 * Builds the input of the fence agent API: the attributes under their current names, then `nodename` unless the device
 * sets it. The action comes last so that no attribute can override it. A line break in a value is rejected because it
 * would inject another line.
 */
export function agentInput(device: FenceDevice, action: AgentAction, nodeName: string): AgentInput {
  const attributes = withCurrentNames(device.agent, device.attributes);
  const given = Object.entries(attributes).filter(([key]) => !ACTION_NAMES.has(key));
  const node: readonly (readonly [string, string])[] =
    device.attributes['nodename'] === undefined && nodeName !== '' ? [['nodename', nodeName]] : [];
  const lines = [...given, ...node, ['action', action] as const];
  for (const [key, value] of lines) {
    if (!KEY.test(key))
      return {
        kind: 'unfit',
        reason: `attribute name ${JSON.stringify(key)} cannot be passed to a fence agent`,
      };
    if (/[\n\r\0]/.test(value))
      return { kind: 'unfit', reason: `attribute ${key} contains a line break or a NUL; remove it` };
  }
  return { kind: 'input', text: lines.map(([key, value]) => `${key}=${value}\n`).join('') };
}
