/** Obtains the password of a device for the built-in drivers. */
import { durationText } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { type AgentPorts, CALLED_OFF, type Failed, failed, runTool } from './driver.ts';
import { lastOutput } from './output.ts';

/** Runs password_script as fence-agents does: in a shell, with trailing whitespace removed from its output. */
export async function passwordOf(
  ports: AgentPorts,
  { passwordScript, password }: { readonly passwordScript: string | undefined; readonly password: string },
  attributes: Readonly<Record<string, string>>,
  timeout: Millis,
  cancel: AbortSignal | undefined,
): Promise<{ readonly kind: 'password'; readonly text: string } | Failed> {
  if (passwordScript === undefined) return { kind: 'password', text: password };
  const outcome = await runTool(ports, { file: '/bin/sh', args: ['-c', passwordScript], timeout }, cancel);
  if (outcome.kind === 'cancelled') return CALLED_OFF;
  if (outcome.kind === 'timed-out')
    return failed('timeout', `password_script timed out after ${durationText(timeout)}`);
  const text = outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout.trimEnd() : '';
  if (text !== '') return { kind: 'password', text };
  const output =
    outcome.kind === 'exited' ? lastOutput({ stdout: '', stderr: outcome.stderr }, attributes) : '';
  return failed('refused', `password_script printed no password${output === '' ? '' : `: ${output}`}`);
}
