/** Chooses the resync settings and timeouts of a new DRBD resource. */
import { type LinkSpeedPorts, linkSpeedTo } from '#src/base/link-speed.ts';
import { PEER_TIMEOUT } from '#src/drbd/peer-timeout.ts';
import { resyncOptions } from '#src/drbd/resync-rate.ts';
import { fail, type Node } from '../node.ts';
import { settled } from '../plan.ts';
import { DRBD_DIRECTORY } from '../tools/drbd.ts';

/** The speed in Mbit/s that is assumed if no network card reports one. */
const USUAL_SPEED = 1_000;

/** `ips` has the replication address of each of the two nodes. */
export async function planTuning(
  local: Node,
  nodes: readonly Node[],
  ips: readonly string[],
  isShared: boolean,
): Promise<ReturnType<typeof resyncOptions>> {
  const { disk, net } = resyncOptions(await speedOf(nodes, ips.toReversed()));
  // Settings in the resource's file would override the operator's own.
  const common = (await local.text(`${DRBD_DIRECTORY}/global_common.conf`)) ?? '';
  const isUnset = (option: string): boolean =>
    !new RegExp(`^[^#\\n]*(?<![\\w-])${option.split(' ')[0]}\\b`, 'm').test(common);
  const hasOwnController = !['c-plan-ahead', 'c-fill-target', 'c-min-rate'].every(isUnset);
  const timeouts = !isShared && ['timeout', 'ko-count'].every(isUnset) ? [PEER_TIMEOUT] : [];
  // The size of the activity log assumes that a resync can fill the link.
  const isSuitable = (option: string): boolean => !option.startsWith('al-extents') || isUnset('c-max-rate');
  return {
    disk: hasOwnController ? [] : disk.filter(isUnset).filter(isSuitable),
    net: [...net.filter(isUnset), ...timeouts],
  };
}

/** The lowest speed in Mbit/s from a node to its address in `peers`. */
export async function speedOf(nodes: readonly Node[], peers: readonly string[]): Promise<number> {
  const speeds = await settled(nodes.map((node, index) => linkSpeedTo(portsOf(node), peers[index] ?? '')));
  const known = speeds.filter((speed) => speed !== undefined);
  return known.length === 0 ? USUAL_SPEED : Math.min(...known);
}

function portsOf(node: Node): LinkSpeedPorts {
  return {
    commands: {
      run: async ({ file, args = [] }) => ({ kind: 'exited', ...(await node.attempt([file, ...args])) }),
    },
    files: {
      list: async (path) => (await node.run(['ls', path])).split('\n'),
      read: async (path) => (await node.read(path, 0)) ?? fail(`${path} does not exist`),
    },
  };
}
