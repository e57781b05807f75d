/** The default bandwidth limit of migrations, which leaves room for DRBD and heartbeats on their link. */
import { type LinkSpeedPorts, linkSpeedTo } from '#src/base/link-speed.ts';
import { hostOf } from './encryption.ts';

/** Packet headers take another 6 %, so about a tenth of the link stays free and its queue stays short. */
const SHARE_OF_LINK = 0.85;

/** The MiB/s that all migrations over a link of that speed may use together. */
export function budgetOf(megabits: number): number {
  return Math.floor((SHARE_OF_LINK * megabits * 1e6) / 8 / 1024 ** 2);
}

/** The MiB/s that all migrations to the address may use together. Undefined if the link's speed is unknown. */
export async function migrationBudget(ports: LinkSpeedPorts, address: string): Promise<number | undefined> {
  const megabits = await linkSpeedTo(ports, address);
  return megabits === undefined ? undefined : budgetOf(megabits);
}

export interface BandwidthShare extends Disposable {
  readonly budget: number | undefined;
  /** The current limit in MiB/s less `reserve`, which changes when another migration begins or ends. */
  readonly limit: (reserve: number) => number | undefined;
}

/** Divides the budget equally among this host's outgoing migrations. `uri` is the destination of the memory. */
export type ShareBandwidth = (ports: LinkSpeedPorts, uri: string) => Promise<BandwidthShare>;

export function createBandwidthShares(): ShareBandwidth {
  let migrations = 0;
  return async (ports, uri) => {
    migrations += 1;
    const host = hostOf(uri);
    const budget = host ? await migrationBudget(ports, host) : undefined;
    return {
      budget,
      limit: (reserve) =>
        budget === undefined ? undefined : Math.max(1, Math.floor(budget / migrations) - reserve),
      [Symbol.dispose]() {
        migrations -= 1;
      },
    };
  };
}
