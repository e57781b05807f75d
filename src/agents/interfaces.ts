/** This host's network interfaces and their addresses, from `ip -json address`. See ip-address(8). */
import { canonicalIp } from '#src/base/address.ts';
import { parseJson } from '#src/base/json.ts';
import type { Operation } from '#src/config/agent.ts';
import { runProgram } from './environment.ts';

export interface Interface {
  readonly name: string;
  readonly flags: readonly string[];
  readonly addresses: readonly InterfaceAddress[];
  /** The current MAC address, and the permanent one if it differs, as on a port of a bond. */
  readonly macs?: readonly string[];
}

export interface InterfaceAddress {
  readonly ip: string;
  /** Prefix length of its network. */
  readonly length: number;
  /** IPv4 only: the address is removed together with the primary address of the same network. */
  readonly secondary: boolean;
  /** IPv6 only: the kernel does not use the address, because duplicate address detection failed. */
  readonly refused: boolean;
}

/** Lists the interfaces of this host or a network namespace. There is always one, so undefined means a failure. */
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
    const { ifname, flags, addr_info: addresses, address, permaddr } = each as Record<string, unknown>;
    if (typeof ifname !== 'string' || !Array.isArray(flags) || !Array.isArray(addresses)) return [];
    const macs = [address, permaddr].filter((mac) => typeof mac === 'string');
    return [
      {
        name: ifname,
        flags: flags.filter((flag) => typeof flag === 'string'),
        addresses: addresses.flatMap((entry) => addressOf(entry) ?? []),
        ...(macs.length > 0 && { macs }),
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
