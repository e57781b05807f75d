/** The future cluster nodes and their witness, each with a root shell that is local or connected over SSH. */

import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { parseDefinitions } from '#src/drbd/definitions.ts';
import { type CopyHolders, copyHolders } from '#src/preflight/drbd/stranded-copies.ts';
import { type HostInventory, PATH_LINE, readInventory } from './inventory.ts';
import type { WitnessFacts } from './witness-host.ts';

export interface SetupHost {
  readonly name: string;
  /** The specified addresses. Empty if they must be detected. */
  readonly ips: readonly string[];
  /** Name or address for ssh; undefined for this host. */
  readonly reach: string | undefined;
  readonly inventory: HostInventory | undefined;
  /** Undefined if the login as root failed. */
  readonly shell: Shell | undefined;
}

/** A host on which the witness can be set up. */
export interface ReadyWitness {
  readonly address: string;
  readonly name: string;
  /** Name or address for ssh. */
  readonly reach: string;
  readonly shell: Shell;
  readonly facts: WitnessFacts;
}

/** What prevents the setup over SSH. An operator may still run the witness manually. */
export interface WitnessObstacle {
  readonly why: string;
  readonly remedy: string;
}

export type Witness = ReadyWitness | (WitnessObstacle & { readonly address: string });

export type Reached =
  | { readonly inventory: HostInventory; readonly shell: Shell }
  /** The error message from ssh. */
  | { readonly why: string };

/** Opens a root shell on the given host, or on this host if none is given. With `node`, its other logins are tried too. */
export type OpenShell = (reach?: string, node?: NodeConfig) => Shell;

/** The login timeout is long because the operator may have to look up a password. */
const LOGIN: Millis = 180_000;

/** Logs in and inspects the host. */
export async function reachHost(
  open: OpenShell,
  { reach, node }: Pick<SetupHost, 'reach'> & { readonly node?: NodeConfig },
): Promise<Reached> {
  const shell = open(reach, node);
  try {
    const inventory = await readInventory(shell, LOGIN);
    if (inventory.isRoot) return { inventory, shell };
    shell.close();
    return { why: 'the remote user is not root' };
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    shell.close();
    return { why: error.message.replace(/\.$/, '') };
  }
}

/** The arguments of `reachHost` for a node of an existing cluster. */
export function routeTo(node: NodeConfig): { readonly reach: string; readonly node: NodeConfig } {
  return { reach: node.addresses[0]?.ip ?? node.name, node };
}

/** Logs in to a node of an existing cluster. If that fails, the result has no shell. */
export async function reachNode(open: OpenShell, node: NodeConfig, isHere = false): Promise<SetupHost> {
  const route = isHere ? { reach: undefined } : routeTo(node);
  const host = { name: node.name, ips: node.addresses.map(({ ip }) => ip), reach: route.reach };
  return { ...host, inventory: undefined, shell: undefined, ...(await reachHost(open, route)) };
}

/** Runs `work`, and then closes all shells that it opened. */
export async function withShells<P extends { readonly open: OpenShell }, T>(
  ports: P,
  work: (ports: P) => Promise<T>,
): Promise<T> {
  const shells: Shell[] = [];
  const open: OpenShell = (reach, node) => {
    const shell = ports.open(reach, node);
    shells.push(shell);
    return shell;
  };
  try {
    return await work({ ...ports, open });
  } finally {
    for (const shell of shells) shell.close();
  }
}

export async function holdersOn(shell: Shell, config: ClusterConfig): Promise<readonly CopyHolders[]> {
  const { stdout } = await shell.run(`${PATH_LINE}timeout 30 drbdadm dump-xml 2>/dev/null`, 60_000);
  return copyHolders(parseDefinitions(stdout), config);
}
