/** Another cluster manager as a contender: one cluster for all rounds, whose dead node boots and joins again. */
import { createLab, type Lab } from '#test/lab/lab.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { bootAll, equipHosts, otherThan, startsOf } from './hosts.ts';
import type { Contender } from './rounds.ts';

export interface Peer extends Pick<Contender, 'name' | 'settings'> {
  /** Programs that must be there. */
  readonly needs: readonly string[];
  /** Shell commands that a node runs when it boots: private copies of the peer's folders, its files, its daemons. */
  boot(lab: Lab, node: string, services: number): string;
  /** Whether this node sees both nodes as members and has nothing left to do. */
  steady(lab: Lab, node: string): Promise<boolean>;
  /** When this node last logged that it has fenced the other, ms since 1970. NaN where the log is too coarse for that. */
  confirmed(lab: Lab, node: string): Promise<number>;
}

/** Pause between two looks at a cluster, each of which starts several programs. */
const LOOK_MS = 400;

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
        LOOK_MS,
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
