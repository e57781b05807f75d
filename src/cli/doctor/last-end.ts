/** When and how picketd has ended last on this host, as systemd knows it. */
import type { Commands, Millis } from '#src/host/ports.ts';

const PROPERTIES = ['ExecMainExitTimestamp', 'ExecMainCode', 'ExecMainStatus'];
const TIMEOUT: Millis = 3_000;
/** ExecMainCode of a process that ended by itself, as in waitid(2). */
const EXITED = '1';
/** Exit code with which systemd gives up a process before it runs: EXIT_SETSCHEDULER. */
const NO_SCHEDULER = '214';

/** A sentence; undefined without systemd, and where picketd has not run since the boot. Never rejects. */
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
  const [at, code, status] = PROPERTIES.map((name) => new RegExp(`^${name}=(.+)$`, 'm').exec(shown)?.[1]);
  if (at === undefined || at === 'n/a' || status === undefined) return undefined;
  if (code !== EXITED) return `It was ended by signal ${status} on ${at}`;
  if (status === '0') return `It was stopped on ${at}`;
  if (status !== NO_SCHEDULER) return `It last ended on ${at}, with exit code ${status}`;
  return `The kernel refused it real-time scheduling on ${at}: systemctl edit picket, and write below [Service]: CPUSchedulingPolicy=other and CPUSchedulingPriority=0`;
}
