/** What `picket doctor` sees of this host without a daemon. */
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import type { Commands, Files, Millis } from '#src/host/ports.ts';
import type { HostFacts } from '#src/preflight/host-facts.ts';
import { lookAtHost } from '#src/preflight/look-at-host.ts';

const STATE = '/var/lib/picket';

const PROPERTIES = [
  'ExecMainExitTimestamp',
  'ExecMainCode',
  'ExecMainStatus',
  'NRestarts',
  'ActiveExitTimestamp',
];
const TIMEOUT: Millis = 3_000;
/** ExecMainCode of a process that ended by itself, as in waitid(2). */
const EXITED = '1';
/** Exit code with which systemd gives up a process before it runs: EXIT_SETSCHEDULER. */
const NO_SCHEDULER = '214';

/** Whether a version of cluster.xml was in force here: picketd starts with that one where the file is wrong or missing. */
export async function keepsVersion(files: Files): Promise<boolean> {
  return (await files.stat(`${STATE}/config/history.json`).catch(() => undefined)) !== undefined;
}

export function hostHere(files: Files): Promise<HostFacts> {
  return lookAtHost({ clock: createClock(), commands: createCommands(), files }, STATE);
}

export function lastEndHere(): Promise<string | undefined> {
  return lastEnd(createCommands());
}

/**
 * When and how picketd has ended last on this host, as systemd knows it. A sentence; undefined without systemd, and
 * where picketd has not run since the boot. Never rejects.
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
  const [at, code, status, restarts, ranUntil = 'this host was started'] = PROPERTIES.map(property);
  // While it is being tried again, systemd shows nothing of the try before.
  if (at === undefined) return Number(restarts) > 0 ? `It has not run since ${ranUntil}` : undefined;
  if (code !== EXITED) return `It was ended by signal ${status} on ${at}`;
  if (status === '0') return `It was stopped on ${at}`;
  // One that fails to start is tried again each second: its last end says nothing of how long that has lasted.
  if (status !== NO_SCHEDULER)
    return `It has not run since ${ranUntil}, and last ended with exit code ${status}`;
  return `The kernel refused it real-time scheduling on ${at}: systemctl edit picket, and write below [Service]: CPUSchedulingPolicy=other and CPUSchedulingPriority=0`;
}
