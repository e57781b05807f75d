/** The default bandwidth limit of migrations, which leaves room for DRBD and heartbeats on their link. */
import { type LinkSpeedPorts, linkSpeedTo } from '#src/base/link-speed.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { hostOf } from './encryption.ts';

/** Packet headers take another 6 %, so about a tenth of the link stays free and its queue stays short. */
const SHARE_OF_LINK = 0.85;
/** A migration sends nothing while the target allocates the guest's memory, and while the source frees it. */
const IDLE_MS: Millis = 1_500;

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
  /** The current limit in MiB/s less `reserve`, which changes when another migration begins or stops sending. */
  readonly limit: (reserve: number) => number | undefined;
  /** Records that more memory has been sent. */
  sent(): void;
}

/** Divides the budget equally among this host's migrations that are sending. `uri` is the destination of the memory. */
export type ShareBandwidth = (
  ports: LinkSpeedPorts & { readonly clock: Clock },
  uri: string,
) => Promise<BandwidthShare>;

export function createBandwidthShares(): ShareBandwidth {
  const migrations = new Set<{ sentAt: Millis }>();
  return async (ports, uri) => {
    const own = { sentAt: -Infinity };
    migrations.add(own);
    const isSending = ({ sentAt }: typeof own): boolean => ports.clock.now() - sentAt < IDLE_MS;
    // Two migrations that are about to begin must not both take the whole budget.
    const count = (): number => (isSending(own) ? [...migrations].filter(isSending).length : migrations.size);
    const host = hostOf(uri);
    const budget = host ? await migrationBudget(ports, host) : undefined;
    return {
      budget,
      limit: (reserve) =>
        budget === undefined ? undefined : Math.max(1, Math.floor(budget / count()) - reserve),
      sent() {
        own.sentAt = ports.clock.now();
      },
      [Symbol.dispose]: () => void migrations.delete(own),
    };
  };
}
