/**
 * A DRBD resource that is created while its peer is absent. Its new shared secret keeps it from connecting to anything that
 * the peer already has, so no second copy exists until `picket node rebuild` creates one.
 */
import type { NodeConfig } from '#src/config/model.ts';
import { type Cluster, fail, type Node } from '../node.ts';
import { onEach, type Step } from '../plan.ts';
import { hostOf } from '../tools/drbd.ts';
import type { Volume } from '../tools/lvm.ts';
import { backed, type Copy, demote, type Resource } from './replicas.ts';

/** The tag of a volume that no other node can have a copy of. A rebuild removes it before it creates anything. */
export const SINGLE = 'picket_single';
/** The tag of such a volume until its first resync has finished. */
export const PENDING = 'picket_pending';

export function copyTagged(
  { copies }: Pick<Resource, 'copies'>,
  tag: string,
): (Copy & { readonly volume: Volume }) | undefined {
  return backed(copies).find(({ volume }) => volume.tags.includes(tag));
}

/** The absent node that should have a copy of the resource. */
export function absentPeerOf({ absent = [] }: Cluster, { name, copies }: Resource): NodeConfig | undefined {
  const definitions = copies.flatMap((copy) => copy.definitions.filter((one) => one.name === name));
  return absent.find((node) => definitions.some((one) => hostOf(one, node) !== undefined));
}

/**
 * DRBD 8.4 and 9 make an Inconsistent copy UpToDate without calling the fence-peer handler, and store that the peer is
 * Outdated (drbd_set_role). Later promotions therefore need no fence, and the first connection starts a full resync.
 */
export function firstUse(cluster: Cluster, name: string, fill: readonly Step[]): readonly Step[] {
  const { local } = cluster;
  return [
    ...onEach([local], `Promote DRBD ${name} as its only copy`, () =>
      local.run(['drbdadm', 'primary', '--force', name]),
    ),
    ...fill,
    ...onEach([local], `Demote DRBD ${name}`, () => demote(cluster, local, name)),
  ];
}

/** Without this record, picketd would wait for the peer, whose copy could be newer (S6). */
export function recordOnlyCopy({ client, who }: Cluster, node: Node, name: string, peer: NodeConfig): Step {
  return {
    text: `Record that ${peer.name} has no copy of DRBD ${name}`,
    async run() {
      const request = { resource: name, node: node.name, who, missingOn: peer.name };
      const { code, message } = await client.drbd.useData(request);
      if (code !== 'SUCCESS') fail(message);
    },
  };
}
