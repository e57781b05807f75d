/** The default bandwidth limit of migrations, which leaves room for DRBD and heartbeats on their link. */
import { type LinkSpeedPorts, linkSpeedTo } from '#src/host/link-speed.ts';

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
