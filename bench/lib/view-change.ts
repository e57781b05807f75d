/** Measures view change times and heartbeat sizes in a cluster of any size on loopback addresses. */
import { createSocket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Cluster, prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { followEvents, getStatus } from '#test/lab/control.ts';
import { until } from '#test/lab/until.ts';

export interface ClusterTiming {
  readonly keepaliveMs: number;
  readonly deadtimeMs: number;
}

/** Starts daemons n1 .. nN without services, and waits until all are in one view. Stops them all on failure. */
export async function startCluster(
  count: number,
  { keepaliveMs, deadtimeMs }: ClusterTiming,
): Promise<Cluster> {
  const cluster = await prepareCluster(
    {
      name: 'bench',
      nodes: Array.from({ length: count }, (_, index) => `n${index + 1}`),
      timing: {
        keepalive: `${keepaliveMs}ms`,
        warntime: `${Math.round((keepaliveMs + deadtimeMs) / 2)}ms`,
        deadtime: `${deadtimeMs}ms`,
        initdead: '120s',
      },
      fenceDaemon: '<fence_daemon fence_loop_limit="0"/>',
      rm: () => '  <rm/>',
    },
    { clock: createClock(), random: createRandom() },
  );
  try {
    for (const node of cluster.nodes) node.start();
    await whole(cluster);
  } catch (error) {
    await cluster.end();
    throw error;
  }
  return cluster;
}

/** Boots the nodes that were fenced and powered on again, and resolves when all nodes are in one view. */
export async function whole(cluster: Cluster): Promise<void> {
  const names = cluster.nodes.map(({ name }) => name).join();
  await until(
    `one view of ${cluster.nodes.length} nodes`,
    async () => {
      await sleep(200);
      for (const node of cluster.nodes) if (node.pid() === undefined && node.switchedOn()) node.start();
      const all = await Promise.all(
        cluster.nodes.map((node) => getStatus(node.socket).catch((): undefined => undefined)),
      );
      const same = (status: StatusDocument | undefined): boolean =>
        status?.view?.members.join() === names && status.view.epoch === all[0]?.view?.epoch;
      return all.every(same) ? true : undefined;
    },
    180_000,
    () => cluster.nodes.map((node) => `--- ${node.name}\n${node.logTail(5)}`).join('\n'),
  );
}

/** Times in ms from the kill. */
export interface ViewChange {
  /** The first surviving node declares the victim dead. */
  readonly verdict: number;
  /** The view without the victim is active on all surviving nodes. */
  readonly active: number;
}

/**
 * Kills the coordinator, or the other member with the highest ID, and waits for the new view on all surviving nodes.
 * `whileDown` runs before the node restarts. Resolves when all nodes are members again.
 */
export async function killOne(
  cluster: Cluster,
  who: 'coordinator' | 'member',
  whileDown: (victim: string) => Promise<void> = async () => {},
): Promise<ViewChange> {
  const [first] = cluster.nodes;
  const { view } = await getStatus(first?.socket ?? '');
  const isVictim = ({ name }: { readonly name: string }): boolean =>
    (name === view?.coordinator) === (who === 'coordinator');
  const victim = cluster.nodes.findLast(isVictim);
  if (victim === undefined) throw new Error('no node to kill');
  const others = cluster.nodes.filter((node) => node !== victim);
  const followed = others.map((node) => followEvents(node.socket));
  try {
    // Wait for the event streams to connect, and vary the point of failure between two heartbeats.
    await sleep(500 + Math.random() * 500);
    const killed = await victim.kill();
    const firstOf = async (name: string, fits: (members: readonly string[]) => boolean) => {
      const events = await Promise.all(
        followed.map((stream) =>
          stream.wait(name, (event) => {
            if (event.name !== name || event.at < killed) return false;
            return fits((event.data?.['members'] ?? []) as readonly string[]);
          }),
        ),
      );
      return events.map(({ at }) => at - killed);
    };
    const active = await firstOf('view.active', (members) => !members.includes(victim.name));
    const verdicts = await firstOf('peer.dead', () => true);
    await whileDown(victim.name);
    // The fence power-cycles the node, which would kill a daemon that was started earlier.
    await whole(cluster);
    return { verdict: Math.min(...verdicts), active: Math.max(...active) };
  } finally {
    for (const stream of followed) stream.close();
  }
}

/** Returns the sizes of the datagrams sent to a dead node's first address, at least one from each other node. */
export async function listenAs(cluster: Cluster, name: string): Promise<readonly number[]> {
  const xml = readFileSync(join(cluster.directory, 'cluster.xml'), 'utf8');
  const node = xml.slice(xml.indexOf(`<clusternode name="${name}"`));
  const address = /ip="([^"]+)"/.exec(node)?.[1];
  const port = Number(/udpport="(\d+)"/.exec(xml)?.[1]);
  const sizes: number[] = [];
  const senders = new Set<string>();
  const socket = createSocket('udp4');
  socket.on('message', (packet, from) => {
    sizes.push(packet.length);
    senders.add(from.address);
  });
  socket.bind({ address, port, exclusive: true });
  await until('a heartbeat from each node', () =>
    senders.size >= cluster.nodes.length - 1 ? true : undefined,
  );
  await new Promise<void>((resolve) => socket.close(() => resolve()));
  return sizes;
}
