/** Another cluster manager as a contender. */
import type { Lab } from '#test/lab/lab.ts';
import type { Contender } from './contender.ts';
import { equipHosts, startsOf } from './hosts.ts';

export interface Peer extends Omit<Contender, 'install' | 'holder'> {
  /** The required programs. */
  readonly needs: readonly string[];
  /** Shell commands for a node's boot, which create private directories and files and start the daemons. */
  boot(lab: Lab, node: string, services: number): string;
  /** Whether this node sees both nodes as members and has no pending actions. */
  steady(lab: Lab, node: string): Promise<boolean>;
}

export function peerContender(peer: Peer): Contender {
  return {
    ...peer,
    install: (lab, services) => equipHosts(lab, (node) => peer.boot(lab, node, services)),
    async holder(lab, services) {
      // The timestamps are checked first, because `steady` starts several programs.
      if ((await soleHolder(lab, services)) === undefined) return undefined;
      for (const node of lab.nodes) if (!(await peer.steady(lab, node).catch(() => false))) return undefined;
      return soleHolder(lab, services);
    },
  };
}

async function soleHolder(lab: Lab, services: number): Promise<string | undefined> {
  const places = new Map((await startsOf(lab)).map(({ resource, node }) => [resource, node]));
  const [holder, ...others] = new Set(places.values());
  return places.size === services && others.length === 0 ? holder : undefined;
}
