/** What can be played in sensible time. */
import type { ClusterConfig } from '#src/config/model.ts';

const MOST_NODES = 16;
const MOST_SERVICES = 300;

/** Why the cluster is too large, for the person who asked; undefined when it is not. */
export function tooLarge({ nodes, services }: ClusterConfig): string | undefined {
  if (nodes.length > MOST_NODES)
    return `a simulation takes at most ${MOST_NODES} nodes, and this file has ${nodes.length}`;
  if (services.length <= MOST_SERVICES) return undefined;
  return `a simulation takes at most ${MOST_SERVICES} services, and this file has ${services.length}: leave out those that are like others`;
}
