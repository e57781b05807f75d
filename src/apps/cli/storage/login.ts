/** Finds an SSH login to a node that works without a prompt. */
import type { NodeStatus } from '#src/api/types/status.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { HostError } from '#src/host/ports.ts';

/** The exit code of ssh for its own errors. */
export const SSH_FAILED = '255';

export interface Login {
  readonly address: string;
  /** The name under which known_hosts lists the host key, if it is not the address. */
  readonly keyName?: string;
}

/**
 * The operator may have accepted the host key for any of the node's addresses, or for its name. The name only selects
 * the key and is never resolved, so that the commands cannot reach another host.
 */
export function loginsTo({ name, addresses }: NodeConfig, links: NodeStatus['links'] = []): readonly Login[] {
  const working = addresses.filter(({ link }) => links.some((one) => one.name === link && one.up));
  const ips = (working.length > 0 ? working : addresses).map(({ ip }) => ip);
  return [...ips.map((address) => ({ address })), ...ips.map((address) => ({ address, keyName: name }))];
}

/** Tries the logins in turn. ssh may prompt only after all of them have failed, and only if `mayAsk` is set. */
export async function logIn<T>(
  logins: readonly Login[],
  mayAsk: boolean,
  open: (login: Login, mayAsk: boolean) => Promise<T>,
): Promise<T> {
  let failure: { readonly login: Login; readonly error: HostError } | undefined;
  for (const login of logins) {
    try {
      return await open(login, false);
    } catch (error) {
      if (!(error instanceof HostError) || error.code !== SSH_FAILED) throw error;
      // Another address would refuse the same credentials, and sshd penalizes repeated failures.
      const isRefused = error.message.includes('Permission denied');
      if (isRefused || failure === undefined) failure = { login, error };
      if (isRefused) break;
    }
  }
  if (failure !== undefined && mayAsk) return open(failure.login, true);
  throw failure?.error ?? new HostError(SSH_FAILED, 'the node has no address');
}
