/** Determines whether a disk of a running guest would also be available after a failover. Any doubt means that it would not. */
import type { Commands, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { runScript } from '#src/libvirt/shell.ts';
import type { NodeId } from '#src/membership/types.ts';
import { isSameDisk } from '#src/preflight/disks/fingerprint.ts';
import { isHostPath, storageFor } from '#src/preflight/provided.ts';
import type { DeviceCheck } from './device-check.ts';
import { isEligible } from './standby-rules.ts';

export interface SharedDisksDeps extends Pick<NodeContext, 'config'> {
  readonly rpc: () => Pick<ReturnType<NodeContext['rpc']>, 'ask'>;
  readonly others: readonly NodeId[];
  readonly devices: Pick<DeviceCheck, 'identify'>;
  readonly commands: Pick<Commands, 'run'>;
}

const TIMEOUT: Millis = 3_000;
/** Matches a network disk whose server is a socket file or this host. */
const LOCAL_SERVER = /@(?:$|\/|localhost\b|127\.|::1\b)/;
const IS_DRBD_DEVICE =
  'disk=$1; shift; drbdadm sh-dev "$@" | xargs realpath | grep -qxF "$(realpath -- "$disk")"';

/** `source` is a `DiskUse.source`. Never rejects. */
export async function isSharedDisk(deps: SharedDisksDeps, guest: string, source: string): Promise<boolean> {
  if (!/^(?:\/|volume:)/.test(source)) return source !== '' && !LOCAL_SERVER.test(source);
  const config = deps.config();
  const { drbd, ...provided } = storageFor(config, guest);
  // The other nodes get such a disk only together with the service.
  if (!isHostPath(source, provided)) return true;
  const script = { script: IS_DRBD_DEVICE, args: [source, ...drbd], timeout: TIMEOUT };
  if (drbd.length > 0 && !((await runScript(deps.commands, script)) instanceof Error)) return true;
  const own = await deps.devices.identify(source);
  const standbys = deps.others.filter((node) => isEligible(config, guest, node));
  // No reply could prove anything about a disk without an identifier.
  if (own === undefined || !isSameDisk(own, own) || standbys.length === 0) return false;
  const replies = await Promise.all(
    standbys.map((node) => deps.rpc().ask(node, 'identify-disk', { source })),
  );
  return replies.every(
    (reply) =>
      !(reply instanceof Error) && reply.fingerprint !== undefined && isSameDisk(own, reply.fingerprint),
  );
}
