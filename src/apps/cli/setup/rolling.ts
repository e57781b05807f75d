/** Restarts the daemons of a cluster one after the other: what they take up only when they start, they then have. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { PATH_LINE } from '#src/apps/setup/look.ts';
import { createClock } from '#src/host/clock.ts';
import { HostError, type Millis, pause, type Shell } from '#src/host/ports.ts';
import { CliError } from '../run.ts';

const RESTART_WITHIN: Millis = 120_000;
const MEET_WITHIN: Millis = 90_000;

export interface DaemonHost {
  readonly name: string;
  readonly shell: Shell;
}

/** `say` gets a line for each. Throws CliError when a daemon does not come back into the view: the next one stays as it is. */
export async function restartDaemons(
  hosts: readonly DaemonHost[],
  say: (line: string) => void,
): Promise<void> {
  for (const host of hosts) {
    const { name, shell } = host;
    await order(shell, name, 'systemctl restart picket');
    await membersAre(
      host,
      hosts.map((one) => one.name),
    );
    say(`${name}: picketd has the new nodes, its services went on`);
  }
}

/** Runs one line there; a failure is the end of the command. */
export async function order(shell: Shell, node: string, line: string): Promise<void> {
  const failed = (why: string): CliError => new CliError(`${node}: ${line} failed: ${why}`);
  try {
    const { code, stdout } = await shell.run(`${PATH_LINE}${line} 2>&1`, RESTART_WITHIN);
    if (code !== 0) throw failed(stdout.trim().split('\n').at(-1) ?? '');
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    throw failed(error.message);
  }
}

/** Waits until the daemon that has just started there is in one view with all of them. */
export async function membersAre({ name, shell }: DaemonHost, names: readonly string[]): Promise<void> {
  const clock = createClock();
  for (const until = clock.now() + MEET_WITHIN; clock.now() < until; await pause(clock, 500)) {
    const { stdout } = await shell.run(`${PATH_LINE}picket status --json 2>/dev/null`, RESTART_WITHIN);
    const members = membersIn(stdout);
    if (names.every((one) => members.includes(one))) return;
  }
  throw new CliError(
    `${name} is not back in the cluster: picket status says why. The daemons after it are as they were`,
  );
}

function membersIn(status: string): readonly string[] {
  try {
    return (JSON.parse(status) as StatusDocument).view?.members ?? [];
  } catch {
    return [];
  }
}
