/** Access to a virtual host. One SSH connection per boot carries the commands and the control socket. */
import { rm } from 'node:fs/promises';
import { type RunOptions, type RunResult, run } from '#test/lab/run.ts';

export interface SshPlace {
  /** The host's directory, which holds the connection's socket. */
  readonly directory: string;
  /** Namespace from which the host is reached. */
  readonly namespace: string;
  readonly address: string;
  /** The private key. */
  readonly identity: string;
  /** The default is root. */
  readonly user?: string;
}

const CONNECT_SECONDS = 30;
/** On a loaded machine, an emulated host can take a minute to query DRBD. */
const COMMAND_MS = 300_000;
const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

function ssh(place: SshPlace, args: readonly string[]): readonly string[] {
  const options = {
    User: place.user ?? 'root',
    IdentityFile: place.identity,
    IdentitiesOnly: 'yes',
    StrictHostKeyChecking: 'no',
    UserKnownHostsFile: '/dev/null',
    LogLevel: 'ERROR',
    BatchMode: 'yes',
    ConnectTimeout: String(CONNECT_SECONDS),
    // A fenced host never closes the connection, but a slow one must not be disconnected.
    ServerAliveInterval: '10',
    ServerAliveCountMax: '6',
    StreamLocalBindUnlink: 'yes',
    ControlPath: `${place.directory}/ssh`,
  };
  const settings = Object.entries(options).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  return ['ip', 'netns', 'exec', place.namespace, 'ssh', '-F', '/dev/null', ...settings, ...args];
}

/** A command line for an interactive shell on the host. */
export function shellOf(place: SshPlace): string {
  const plain = /^[\w./:=@-]+$/;
  const args = ssh(place, ['-t', place.address]);
  return args.map((word) => (plain.test(word) ? word : quoted(word))).join(' ');
}

/**
 * Tries once to connect, and forwards the host's Unix socket `from` to `to`. Returns whether that succeeded. The connection
 * closes when the host goes down, so connect again after each boot.
 */
export async function connect(
  place: SshPlace,
  forward: { readonly from: string; readonly to: string },
): Promise<boolean> {
  await disconnect(place);
  const args = ['-MfN', '-L', `${forward.to}:${forward.from}`, place.address];
  // In the background it would keep our pipes open.
  const command = ['sh', '-c', 'exec "$@" >/dev/null 2>&1', 'ssh', ...ssh(place, args)];
  const { code } = await run(command, { timeout: 60_000 }).catch(() => ({ code: -1 }));
  return code === 0;
}

/** Closes the connection, if there is one. */
export async function disconnect(place: SshPlace): Promise<void> {
  await run(ssh(place, ['-O', 'exit', place.address])).catch(() => {});
  await rm(`${place.directory}/ssh`, { force: true });
}

/** The local command that runs `command` on the host. */
export function remoteCommand(place: SshPlace, command: readonly string[]): readonly string[] {
  return ssh(place, ['-T', place.address, command.map(quoted).join(' ')]);
}

/** Runs a command over the connection. Code 255 means that the host was unreachable or died during the command. */
export function remote(
  place: SshPlace,
  command: readonly string[],
  options: RunOptions = {},
): Promise<RunResult> {
  return run(remoteCommand(place, command), { timeout: COMMAND_MS, ...options });
}
