/** Detects replication or migration over a bridge, which the guests use for their own traffic. */
import type { DrbdDefinition } from '#src/drbd/definitions.ts';
import type { LinkUses } from '../link-use.ts';
import { type Complaint, warning } from '../requirements.ts';
import type { DrbdUse } from './use.ts';

export function networkComplaints(
  { hosts }: DrbdDefinition,
  { guest, shared, nodes, here, links = [], replicationLink }: DrbdUse,
  uses: LinkUses,
): readonly Complaint[] {
  if (!guest && !shared) return [];
  const own = nodes.find(({ name }) => name === here)?.ips ?? [];
  const ips = hosts.flatMap((host) => host.ips);
  const [bridge] = ips.flatMap((ip) => uses.get(ip)?.bridge ?? []);
  if (bridge === undefined) {
    // Without a replication link, migrations use the first link.
    const first = replicationLink === undefined ? uses.get(own[0] ?? '')?.bridge : undefined;
    const current = links[own.findIndex((ip) => ips.includes(ip))];
    if (first === undefined || current === undefined) return [];
    return [
      warning(
        `no link has the role replication, so migrations send the memory of guests over the network of bridge ${first}`,
        `run picket drbd set-link ${current}`,
      ),
    ];
  }
  const others = links.filter((_, index) => {
    const use = uses.get(own[index] ?? '');
    return use !== undefined && use.bridge === undefined;
  });
  return [
    warning(
      `DRBD replicates over the network of bridge ${bridge}, so disk writes cross the guests' network unencrypted, and a fault there also stops the replication`,
      remedy(replicationLink !== undefined && others.includes(replicationLink) ? [replicationLink] : others),
    ),
  ];
}

/** The operator chooses between several links, because one of them may be a slow management network. */
function remedy(links: readonly string[]): string {
  if (links.length === 0)
    return 'connect the hosts with a direct cable, add it as a <link> with picket config edit, then run picket drbd set-link with its name';
  return links.length === 1
    ? `run picket drbd set-link ${links[0]}`
    : `run picket drbd set-link with the name of the private link, ${links.join(' or ')}`;
}
