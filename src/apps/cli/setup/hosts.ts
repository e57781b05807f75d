/** The hosts that are to be nodes, each with a shell: this one, and those that root reaches by ssh. */

import type { GivenHost } from '#src/apps/setup/answers.ts';
import { type HostLook, lookAt } from '#src/apps/setup/look.ts';
import { HostError, type Millis, type Shell } from '#src/host/ports.ts';

export interface SetupHost {
  readonly name: string;
  /** As given; empty where they are to be found. */
  readonly ips: readonly string[];
  /** Name or address for ssh; undefined for this host. */
  readonly reach: string | undefined;
  readonly look: HostLook | undefined;
  /** Undefined when root can't log in there. */
  readonly shell: Shell | undefined;
}

export type Reached =
  | { readonly look: HostLook; readonly shell: Shell }
  /** Why root can't log in there, in ssh's words. */
  | { readonly why: string };

/** Opens a shell of root on a host, or here without a name. */
export type OpenShell = (reach?: string) => Shell;

/** A person may have to look up a password. */
const LOGIN: Millis = 180_000;

/** Logs in and looks around. */
export async function reachHost(open: OpenShell, { reach }: Pick<GivenHost, 'reach'>): Promise<Reached> {
  const shell = open(reach);
  try {
    const look = await lookAt(shell, LOGIN);
    if (look.isRoot) return { look, shell };
    shell.close();
    return { why: 'the login is not root' };
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    shell.close();
    return { why: error.message.replace(/\.$/, '') };
  }
}

/** Runs work with shells that all end with it. */
export async function withShells<P extends { readonly open: OpenShell }, T>(
  ports: P,
  work: (ports: P) => Promise<T>,
): Promise<T> {
  const shells: Shell[] = [];
  const open: OpenShell = (reach) => {
    const shell = ports.open(reach);
    shells.push(shell);
    return shell;
  };
  try {
    return await work({ ...ports, open });
  } finally {
    for (const shell of shells) shell.close();
  }
}
