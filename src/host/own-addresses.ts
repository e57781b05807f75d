/** The addresses of this host's working interfaces. The call can block, so the daemon uses network.ts instead. */
import { networkInterfaces } from 'node:os';

export function ownAddresses(): readonly string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((all) => all?.map(({ address }) => address) ?? []);
  } catch {
    // The query needs memory, a file descriptor and the permission to use netlink.
    return [];
  }
}
