/** The host checks that `picket doctor` can run without a daemon. */
import type { HostFacts } from '#src/api/types/host-facts.ts';
import type { Commands, Files, Millis } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { inspectHost } from '#src/preflight/inspect-host.ts';

const STATE = '/var/lib/picket';

const PROPERTIES = [
  'ExecMainExitTimestamp',
  'ExecMainCode',
  'ExecMainStatus',
  'NRestarts',
  'ActiveExitTimestamp',
];
const TIMEOUT: Millis = 3_000;
/** ExecMainCode of a process that exited normally, as in waitid(2). */
const EXITED = '1';

/** Whether a cluster.xml version was ever active here. picketd falls back to it if the file is invalid or missing. */
export async function keepsVersion(files: Files): Promise<boolean> {
  return (await files.stat(`${STATE}/config/history.json`).catch(() => undefined)) !== undefined;
}

export function hostHere(files: Files): Promise<HostFacts> {
  return inspectHost({ clock: createClock(), commands: createCommands(), files }, STATE);
}

export function lastExitHere(): Promise<string | undefined> {
  return lastEnd(createCommands());
}

/**
 * Describes when and how picketd last exited on this host, according to systemd. Returns undefined without systemd, or
 * if picketd has not run since the boot. Never rejects.
 */
export async function lastEnd(commands: Pick<Commands, 'run'>): Promise<string | undefined> {
  const outcome = await commands.run({
    file: 'systemctl',
    args: ['show', `--property=${PROPERTIES.join(',')}`, 'picket.service'],
    env: { PATH: '/usr/bin:/bin', LC_ALL: 'C' },
    timeout: TIMEOUT,
  });
  return outcome.kind === 'exited' && outcome.code === 0 ? readEnd(outcome.stdout) : undefined;
}

function readEnd(shown: string): string | undefined {
  const property = (name: string): string | undefined =>
    new RegExp(`^${name}=(?!n/a$)(.+)$`, 'm').exec(shown)?.[1];
  const [at, code, status, restarts, ranUntil = 'this host booted'] = PROPERTIES.map(property);
  // During a restart attempt, systemd does not report the previous attempt.
  if (at === undefined) return Number(restarts) > 0 ? `It has not run since ${ranUntil}` : undefined;
  if (code !== EXITED) return `It was killed by signal ${status} on ${at}`;
  if (status === '0') return `It was stopped on ${at}`;
  // systemd retries a failed start every second, so the last exit time does not show how long picketd has been down.
  return `It has not run since ${ranUntil}, and last exited with code ${status}`;
}
