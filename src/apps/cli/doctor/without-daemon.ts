/** `picket doctor` without a responding daemon: finds the cause on this host and suggests a fix. */
import type { ControlError } from '#src/api/client-error.ts';
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { createFiles } from '#src/host/files.ts';
import { failedCheck, stepsOn } from '#src/preflight/host-problems.ts';
import { asStep, sorted } from '#src/views/doctor/finding.ts';
import { hostFindings } from '#src/views/doctor/nodes.ts';
import { type CheckedFile, checkFile } from '../config/check-command.ts';
import { readHostname } from '../shared/hostname.ts';
import { CliError, explain } from '../shared/run.ts';
import { hostHere, keepsVersion } from './host.ts';

export async function findWithoutDaemon(error: ControlError, now: Millis): Promise<readonly Finding[]> {
  const files = createFiles();
  const [host, checked, isKept] = await Promise.all([
    hostHere(files),
    checkFile(files).catch((cause: unknown) => (cause instanceof CliError ? cause.summary : explain(cause))),
    keepsVersion(files),
  ]);
  const node = (typeof checked === 'string' ? undefined : checked.node) ?? (await readHostname(files));
  const isDown = error.kind === 'no-daemon';
  // A running daemon may have been started with a different file.
  const missing = isDown && typeof checked === 'string' ? [noFile(node, checked)] : [];
  const blocking = typeof checked === 'string' ? missing : fileFindings(node, checked);
  const isBlocked =
    isDown && blocking.some(({ severity, area }) => severity === 'error' && (area === 'key file' || !isKept));
  // Problems that prevent the daemon from starting are listed first, because a start would only fail again.
  return [
    ...(isBlocked ? sorted(blocking) : []),
    daemonFinding(node, error, host, isBlocked),
    ...sorted([...(isBlocked ? [] : blocking), ...hostFindings(node, host, now)]),
  ];
}

function noFile(node: string, text: string): Finding {
  return finding('config.unreadable', node, text, [asStep('picket init', node)], { severity: 'error' });
}

function fileFindings(node: string, { path, problems, key, config }: CheckedFile): readonly Finding[] {
  const found = problems.map((problem) => {
    const { text, ...rest } = failedCheck(node, problem, asStep('picket check', node));
    return { ...rest, text: `${path}:${problem.line}: ${text}` };
  });
  if (key === undefined || config === undefined) return found;
  const { auth } = config.heartbeat;
  const other = config.nodes.find(({ name }) => name !== node)?.name;
  const copy = other === undefined ? ['picket', 'keygen', auth] : ['scp', `${other}:${auth}`, auth];
  // This host cannot determine whether the other nodes have a key.
  const isNew = other !== undefined && key.steps.length === 0;
  const more = isNew
    ? `. If no node has a key yet, generate one with picket keygen ${auth}. Otherwise, copy it from ${other}`
    : '';
  return [
    finding('key.unusable', node, `${key.summary}${more}`, stepsOn(node, key.steps, asStep(copy, node))),
    ...found,
  ];
}

function daemonFinding(node: string, error: ControlError, { unit }: HostFacts, isBlocked: boolean): Finding {
  if (error.kind !== 'no-daemon') {
    const command = error.kind === 'denied' ? 'sudo picket doctor' : 'journalctl -u picket -n 50';
    return finding('daemon.unreachable', node, error.summary, [asStep(command, node)], { severity: 'error' });
  }
  const state = unit === undefined ? '' : ` (systemd: ${unit.state})`;
  const first = isBlocked ? ', and cannot start until the errors above are fixed' : '';
  const text = `picketd is not running${state}${first}`;
  const isDown = unit === undefined || unit.state === 'inactive' || unit.state === 'failed';
  const command = isDown ? 'systemctl start picket' : 'journalctl -u picket -n 50';
  return finding('daemon.unreachable', node, text, [asStep(command, node)], {
    severity: 'error',
    since: unit?.since ?? undefined,
  });
}
