/** Another cluster manager as a contender. All rounds use one cluster, whose killed node reboots and rejoins. */
import { createLab, type Lab } from '#test/lab/lab.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { bootAll, equipHosts, otherThan, startsOf } from './hosts.ts';
import type { Contender } from './rounds.ts';

export interface Peer extends Pick<Contender, 'name' | 'settings'> {
  /** The required programs. */
  readonly needs: readonly string[];
  /** Shell commands for a node's boot, which create private directories and files and start the daemons. */
  boot(lab: Lab, node: string, services: number): string;
  /** Whether this node sees both nodes as members and has no pending actions. */
  steady(lab: Lab, node: string): Promise<boolean>;
  /** When this node last logged fencing its peer, in ms since 1970. NaN if the log's resolution is too coarse. */
  confirmed(lab: Lab, node: string): Promise<number>;
}

/** The polling interval. Each poll starts several programs. */
const POLL_MS = 400;

export function peerContender(peer: Peer): Contender {
  let hosts: Promise<Lab> | undefined;
  return {
    name: peer.name,
    settings: peer.settings,
    async ready(services) {
      const isNew = hosts === undefined;
      hosts ??= createLab();
      const lab = await hosts;
      if (isNew) await equipHosts(lab, (node) => peer.boot(lab, node, services));
      await bootAll(lab);
      const holder = await until(
        `${peer.name}: both nodes steady, and all services on one`,
        () => steadyHolder(peer, lab, services),
        60_000,
        () => lastOutput(lab, 2_000),
        POLL_MS,
      );
      return { lab, holder, confirmed: () => peer.confirmed(lab, otherThan(lab, holder)) };
    },
    async end() {
      const lab = await hosts?.catch(() => undefined);
      hosts = undefined;
      await lab?.destroy();
    },
  };
}

async function steadyHolder(peer: Peer, lab: Lab, services: number): Promise<string | undefined> {
  for (const node of lab.nodes) if (!(await peer.steady(lab, node).catch(() => false))) return undefined;
  const places = new Map((await startsOf(lab)).map(({ resource, node }) => [resource, node]));
  const [holder, ...others] = new Set(places.values());
  return places.size === services && others.length === 0 ? holder : undefined;
}
