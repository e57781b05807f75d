/** The network interfaces of this host and the addresses on them, as `ip -json address` lists them: ip-address(8). */
import { canonicalIp } from '#src/config/address.ts';
import { parseJson } from '#src/host/json.ts';
import type { Operation } from './agent.ts';
import { runProgram } from './environment.ts';

export interface Interface {
  readonly name: string;
  readonly flags: readonly string[];
  readonly addresses: readonly InterfaceAddress[];
}

export interface InterfaceAddress {
  readonly ip: string;
  /** Prefix length of its network. */
  readonly length: number;
  /** For IPv4: another address of the same network was there first, and takes this one along when it goes. */
  readonly secondary: boolean;
  /** For IPv6: the kernel does not use the address, because another host in the network has it. */
  readonly refused: boolean;
}

/** Interfaces of this host, or in a network namespace; undefined when `ip` lists none, as each has at least one. */
export async function readInterfaces(
  operation: Operation,
  namespace?: string,
): Promise<readonly Interface[] | undefined> {
  const outcome = await runIp(operation, ['-json', 'address', 'show'], namespace);
  const found = outcome.kind === 'exited' && outcome.code === 0 ? parseInterfaces(outcome.stdout) : [];
  return found.length === 0 ? undefined : found;
}

export function runIp(operation: Operation, args: readonly string[], namespace?: string) {
  return runProgram(operation, 'ip', namespace === undefined ? args : ['-netns', namespace, ...args]);
}

export function parseInterfaces(json: string): readonly Interface[] {
  return listOf(json).flatMap((each) => {
    const { ifname, flags, addr_info: addresses } = each as Record<string, unknown>;
    if (typeof ifname !== 'string' || !Array.isArray(flags) || !Array.isArray(addresses)) return [];
    return [
      {
        name: ifname,
        flags: flags.filter((flag) => typeof flag === 'string'),
        addresses: addresses.flatMap((entry) => addressOf(entry) ?? []),
      },
    ];
  });
}

function addressOf(entry: unknown): InterfaceAddress | undefined {
  const { local, prefixlen, secondary, dadfailed } = (entry ?? {}) as Record<string, unknown>;
  const ip = typeof local === 'string' ? canonicalIp(local) : undefined;
  if (ip === undefined || typeof prefixlen !== 'number') return undefined;
  return { ip, length: prefixlen, secondary: secondary === true, refused: dadfailed === true };
}

function listOf(json: string): readonly object[] {
  const parsed = parseJson(json);
  return Array.isArray(parsed) ? parsed.filter((each) => typeof each === 'object' && each !== null) : [];
}
