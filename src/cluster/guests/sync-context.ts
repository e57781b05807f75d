/** The context and helpers shared by the steps that synchronize one guest with the cluster. */

import { checksum } from '#src/base/checksum.ts';
import type { Files, Host } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord, type Part } from '#src/cluster/ledger/guest-records.ts';
import type { LibvirtModel } from '#src/libvirt/model.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import type { Baselines } from './baselines.ts';
import type { DeviceCheck } from './device-check.ts';
import type { Peers } from './peers.ts';
import type { TextStore } from './text-store.ts';

export interface SyncDeps extends Pick<NodeContext, 'self' | 'ledger' | 'emit'> {
  readonly nodeName: string;
  readonly store: TextStore;
  readonly peers: Peers;
  readonly model: LibvirtModel;
  readonly baselines: Baselines;
  readonly devices: Pick<DeviceCheck, 'observe' | 'observeStopped'>;
  /** See isSharedDisk. */
  readonly isShared: (guest: string, source: string) => Promise<boolean>;
  readonly ports: Pick<Host, 'clock' | 'commands' | 'random'> & {
    readonly files: Pick<Files, 'read' | 'stat'>;
  };
  /** Whether all nodes run this release. */
  readonly isUpgraded: () => boolean;
}

/**
 * `poll` is the background check, `flush` records changes before the guest moves, and `start` precedes a start here.
 */
export type Purpose = 'poll' | 'flush' | 'start';

export interface SyncContext extends SyncDeps {
  readonly guest: string;
  readonly service: string;
  readonly purpose: Purpose;
  readonly virsh: Awaited<ReturnType<typeof libvirtOf>>;
  /** Whether cluster.xml names a definition file for the guest. */
  readonly hasFile: boolean;
  /** The other node that runs the guest according to the ledger. */
  readonly runsOn: NodeId | undefined;
  /**
   * Whether this node may publish guest state that the cluster has no record of, even if the guest is not running here.
   */
  readonly maySupply: boolean;
  /** The reading and the records with which the passwords and the snapshots were last synchronized. */
  readonly basis?: readonly unknown[] | undefined;
}

export interface PartResult {
  /** Why the local libvirt lacks the newest version. */
  readonly notApplied?: string | undefined;
  /** Why the cluster lacks the newest version. */
  readonly notPublished?: string | undefined;
}

/** The maximum size of a guest's snapshot metadata or firmware state, in bytes. It must fit into one message. */
const MAX_SIZE = 4 * 1024 * 1024;
/** The peers reject larger definitions. */
export const MAX_DEFINITION_SIZE = 256 * 1024;

/**
 * Publishes this node's copy of a guest's definition or other state as the cluster's current version. `replaces` is the
 * digest of the previous version. Returns the error, if any.
 */
export async function publish(
  context: SyncContext,
  part: Part,
  text: string,
  replaces: string | undefined,
): Promise<string | undefined> {
  const { guest, store, peers, baselines } = context;
  const digest = checksum(text);
  if (digest !== guestRecord(context.ledger(), guest, part)?.digest) {
    const limit = part === 'definition' ? MAX_DEFINITION_SIZE : MAX_SIZE;
    if (text.length > limit) return `it is larger than ${limit / 1024} KiB`;
    await store.put(part, text);
    if (!(await peers.publish(guest, part, text, replaces ?? '')))
      return 'the cluster has not recorded it yet';
  }
  await baselines.update(guest, {
    [part]: { cluster: digest, local: digest, ...(replaces !== digest && { replaces }) },
  });
  return undefined;
}

export function unavailable(by: string): string {
  return `only ${by} has the newest version. Bring ${by} back, or remove the guest from cluster.xml and add it again to discard that version`;
}
