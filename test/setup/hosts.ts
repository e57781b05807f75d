/** Fake host inventories for `picket init`. */
import { type HostInventory, parseWatchdogs } from '#src/admin/setup/inventory.ts';
import type { Interface } from '#src/base/ports.ts';

/** `eth0 10.0.0.1/24`. */
export function interfaces(...lines: readonly string[]): readonly Interface[] {
  return lines.map((line) => {
    const [name = '', ...addresses] = line.split(' ');
    return {
      name,
      flags: ['UP', ...(name === 'lo' ? ['LOOPBACK'] : [])],
      addresses: addresses.map((address) => {
        const [ip = '', length] = address.split('/');
        return { ip, length: Number(length), secondary: false, refused: false };
      }),
    };
  });
}

export function inventory(
  name: string,
  lines: readonly string[],
  more: Partial<HostInventory> = {},
): HostInventory {
  const nothing = {
    linkUses: new Map(),
    gateways: [],
    bmc: undefined,
    guests: [],
    drbd: [],
    hasWatchdog: false,
    watchdogs: parseWatchdogs(() => []),
    hasOldConfig: false,
    files: [],
  };
  return { name, isRoot: true, interfaces: interfaces(...lines), picket: 'installed', ...nothing, ...more };
}
