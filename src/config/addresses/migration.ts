/** Orders the addresses of a node for a migration to it. */
import type { ClusterConfig, NodeConfig } from '../model.ts';

/**
 * The replication link comes first, and the other links follow in file order. Links that are down come last, because a
 * connection over one of them can take minutes to fail. `isDown` receives the position of a link.
 */
export function migrationAddresses(
  { replicationLink }: Pick<ClusterConfig, 'replicationLink'>,
  { addresses }: NodeConfig,
  isDown: (link: number) => boolean = () => false,
): readonly string[] {
  return addresses
    .map(({ link, ip }, index) => ({
      ip,
      rank: (isDown(index) ? 2 : 0) + (link === replicationLink ? 0 : 1),
    }))
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ ip }) => ip);
}
