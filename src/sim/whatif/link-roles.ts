/** Derives from cluster.xml which link carries DRBD and which carries the guests. Their own files are not available. */

import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { hasDrbd } from '#src/sim/world.ts';
import { linkTo } from './surroundings.ts';

/** Each link is an index, or undefined if that traffic is not simulated. */
export interface LinkRoles {
  readonly replication: number | undefined;
  readonly guests: number | undefined;
  /** One line for each role that cluster.xml does not state. */
  readonly assumptions: readonly string[];
}

export function hasResource(service: ServiceConfig, wanted: string): boolean {
  return startOrder(service).some(({ type }) => type === wanted);
}

export function linkRoles(config: ClusterConfig): LinkRoles {
  const { heartbeat, services, replicationLink } = config;
  const { links } = heartbeat;
  const replicated = services.filter((service) => hasResource(service, 'drbd'));
  const hasGuests = services.some((service) => hasResource(service, 'vm'));
  const stated = replicationLink === undefined ? undefined : links.indexOf(replicationLink);
  const replication = replicated.length > 0 ? (stated ?? links.length - 1) : undefined;
  const isSimulated = replication !== undefined && areOnFirstPair(replicated, config);
  const guests = hasGuests ? clientLink(config, stated ?? replication) : undefined;
  const aboutDrbd = !isSimulated
    ? 'DRBD replication is not simulated, because its services are not confined to the two nodes with the lowest IDs'
    : stated === undefined &&
      `DRBD is assumed to use link ${links.at(-1)}, because no link has role="replication"`;
  const network = guests === undefined ? 'a separate network that never fails' : `link ${links[guests]}`;
  return {
    replication: isSimulated ? replication : undefined,
    guests,
    assumptions: [
      ...(replication !== undefined && aboutDrbd ? [aboutDrbd] : []),
      ...(hasGuests ? [`clients are assumed to reach the guests through ${network}`] : []),
    ],
  };
}

/** Whether the services can run only on the two hosts on which the simulator provides DRBD. */
function areOnFirstPair(services: readonly ServiceConfig[], config: ClusterConfig): boolean {
  const others = config.nodes.filter(({ id }) => !hasDrbd(id));
  return (
    config.nodes.length - others.length === 2 &&
    services.every((service) => others.every(({ id }) => !mayRunOn(service, config, id)))
  );
}

/** The link that leads to the router, or else the only link that is not reserved for replication. */
function clientLink(config: ClusterConfig, replication: number | undefined): number | undefined {
  const { links, ping } = config.heartbeat;
  if (ping[0] !== undefined) return linkTo(ping[0], config);
  const others = [...links.keys()].filter((link) => link !== replication || links.length === 1);
  return others.length === 1 ? others[0] : undefined;
}
