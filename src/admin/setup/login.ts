/** Finds an SSH login to a node or the witness. All commands share it, so that the login of `picket init` works for each. */

import type { NodeStatus } from '#src/api/types/status.ts';
import { type Files, HostError, type Program, type Shell } from '#src/base/ports.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { createFiles } from '#src/host/files.ts';
import { openShell, ownEnvironment } from '#src/host/shell.ts';
import { readDestination } from './ssh-destinations.ts';

/** The exit code of ssh for its own errors. */
export const SSH_FAILED = '255';

const SSH = ['-T', '-o', 'ConnectTimeout=10', '-o', 'ServerAliveInterval=10'];

export interface Login {
  readonly address: string;
  /** The name under which known_hosts lists the host key, if it is not the address. */
  readonly keyName?: string;
  /** Set if the address is not from cluster.xml. It may lead to another host by now, so the host must have these addresses. */
  readonly expects?: readonly string[];
}

interface KnownHost {
  readonly name?: string;
  readonly addresses: readonly { readonly ip: string; readonly link?: string }[];
}

/** Runs a fixed command on this host, or over SSH. ssh prompts for a password only if `mayAsk` is set. */
export function asRoot(login: Login | undefined, command: readonly string[], mayAsk: boolean): Program {
  // ssh needs the environment, for example to find ssh-agent.
  const env = ownEnvironment();
  const [file = '', ...args] = [...(login === undefined ? [] : sshArguments(login, mayAsk)), ...command];
  return { file, args, env };
}

function sshArguments({ address, keyName, expects = [] }: Login, mayAsk: boolean): readonly string[] {
  return [
    ...['ssh', ...SSH, ...(keyName === undefined ? [] : ['-o', `HostKeyAlias=${keyName}`])],
    ...[...(mayAsk ? [] : ['-o', 'BatchMode=yes']), '-l', 'root', '--', address],
    ...expects.map(
      (ip) =>
        `ip -o addr show to ${ip} | grep -q . || { echo "$(uname -n) does not have the address ${ip}" >&2; exit ${SSH_FAILED}; };`,
    ),
  ];
}

/**
 * The operator may have accepted the host key for any of the host's addresses, or for its name. The name only selects
 * the key and is never resolved. The last login is the destination with which the operator has set up the host.
 */
export async function loginsTo(
  { name, addresses }: KnownHost,
  links: NodeStatus['links'] = [],
  files: Pick<Files, 'read'> = createFiles(),
): Promise<readonly Login[]> {
  const all = addresses.map(({ ip }) => ip);
  const working = addresses.filter(({ link }) => links.some((one) => one.name === link && one.up));
  const ips = working.length > 0 ? working.map(({ ip }) => ip) : all;
  const destination = await readDestination(files, all);
  return [
    ...ips.map((address) => ({ address })),
    ...(name === undefined ? [] : ips.map((address) => ({ address, keyName: name }))),
    ...(destination === undefined ? [] : [{ address: destination, expects: all }]),
  ];
}

function isSshFailure(error: unknown): error is HostError {
  return error instanceof HostError && error.code === SSH_FAILED;
}

/** Tries the logins in turn. ssh may prompt only after all of them have failed, and only if `mayAsk` is set. */
export async function logIn<T>(
  logins: readonly Login[],
  mayAsk: boolean,
  open: (login: Login, mayAsk: boolean) => Promise<T>,
): Promise<T> {
  const failures: { readonly login: Login; readonly error: HostError }[] = [];
  const refusals = () => failures.filter(({ error }) => error.message.includes('Permission denied'));
  const keyFailures = () => failures.filter(({ error }) => /host key/i.test(error.message));
  for (const login of logins) {
    // Another address would refuse the same credentials, and sshd penalizes repeated failures.
    if (refusals().length > 0 && login.expects === undefined) continue;
    if (login.keyName !== undefined && !keyFailures().some((one) => one.login.address === login.address))
      continue;
    try {
      return await open(login, false);
    } catch (error) {
      if (!isSshFailure(error)) throw error;
      failures.push({ login, error });
    }
  }
  // The stored destination comes last, because it is verified only after the password has been sent.
  const [remediable = keyFailures()[0], stored] = refusals();
  if (remediable === undefined || !mayAsk)
    throw (remediable ?? failures[0])?.error ?? new HostError(SSH_FAILED, 'the node has no address');
  return open(remediable.login, true).catch((error: unknown) => {
    if (stored === undefined || !isSshFailure(error)) throw error;
    return open(stored.login, true);
  });
}

/** Returns a root shell on this host, on `node`, or on the host at `reach`. It logs in when the first script runs. */
export function openRootShell(
  reach: string | undefined,
  node: NodeConfig | undefined,
  mayAsk: boolean,
): Shell {
  if (reach === undefined) return openShell(asRoot(undefined, ['sh'], false));
  const host = node !== undefined && node.addresses.length > 0 ? node : { addresses: [{ ip: reach }] };
  let shell: Shell | undefined;
  let opened: Promise<Shell> | undefined;
  async function connect(timeout: number): Promise<Shell> {
    const logins = await loginsTo(host);
    async function attempt(login: Login, asks: boolean): Promise<Shell> {
      shell = openShell(asRoot(login, ['sh'], asks));
      await shell.run(':', timeout).catch((error: unknown) => {
        throw error instanceof HostError && error.code === 'EPIPE'
          ? new HostError(SSH_FAILED, error.message)
          : error;
      });
      return shell;
    }
    const [only, other] = logins;
    return only !== undefined && other === undefined ? attempt(only, mayAsk) : logIn(logins, mayAsk, attempt);
  }
  return {
    async run(lines, timeout) {
      opened ??= connect(timeout);
      return (await opened).run(lines, timeout);
    },
    close: () => shell?.close(),
  };
}
