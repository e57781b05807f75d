/** Decides on which node a guest is read, and whether a later status invalidates that. */
import { fail } from '#src/admin/storage/node.ts';
import type { StoredState } from '#src/api/types/guest-results.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { storageProblem } from '../source/storage-watch.ts';

export interface Placement {
  readonly node: string;
  readonly isRunning: boolean;
  readonly service: ServiceStatus;
  /** The services that provide shared storage on that node. */
  readonly storage: readonly string[];
}

const STOPPED = ['stopped', 'disabled'];
/** A held node is restarting its daemon. */
const PRESENT = ['member', 'held'];

/** Returns a text if the caller should wait and try again. `ranks` are the nodes from the service's explanation. */
export function placeBackup(
  config: ClusterConfig,
  guest: KeptGuest,
  status: StatusDocument,
  ranks: Explanation['nodes'],
  otherData: StoredState['otherData'] = [],
): Placement | string {
  const id = guest.service;
  const advice = `see picket why ${id}`;
  const service = status.services.find((one) => one.id === id);
  const configured = config.services.find((one) => one.id === id);
  if (service === undefined || configured === undefined) fail('the guest was removed from cluster.xml');
  const { state, owner, lastOwner } = service;
  if (state === 'unknown') fail('this node is not a member of a quorate cluster; see picket status');
  if (state === 'failed' || state === 'error') fail(`${id} is in the state ${state}; ${advice}`);
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  if (state === 'started' && owner !== null)
    return members.some(({ name }) => name === owner)
      ? { node: owner, isRunning: true, service, storage: [] }
      : `${owner}, which runs the guest, is not a member; see picket why ${owner}`;
  if (!STOPPED.includes(state)) return `${id} is still ${state}; ${advice}`;
  if (isUnmanaged(status, service))
    fail(
      `${id} is frozen or in maintenance, so Picket could not detect a start during the backup. Try again when it is managed`,
    );
  // S6: DRBD's UpToDate is not sufficient, so the copy must be one from which the cluster would start the guest.
  const isCurrent = (node: string): boolean =>
    ranks.find((one) => one.node === node)?.storageReady ?? guest.drbd.length === 0;
  const storageOn = (node: string): readonly ServiceStatus[] =>
    status.services.filter((one) => configured.depend.some((depend) => one.id === `${depend}@${node}`));
  const candidates = members
    .filter((node) => mayRunOn(configured, config, node.id) && isCurrent(node.name))
    .map(({ name }) => name)
    .filter((name) => storageOn(name).every((one) => one.state === 'started'));
  const wrong = otherData.filter((one) => candidates.includes(one.node));
  const readable = candidates.filter((name) => !wrong.some((one) => one.node === name));
  const node =
    [lastOwner, status.node, ...readable].find((name) => name !== null && readable.includes(name)) ??
    fail(
      wrong[0] === undefined
        ? `no member has a current copy of the guest's disks; see picket explain ${id}`
        : `on ${wrong[0].node}, ${wrong[0].cause}. Run the backup again when the node with the guest's last disks is online, or while the guest is running`,
    );
  return { node, isRunning: false, service, storage: storageOn(node).map((one) => one.id) };
}

/** Returns why the backup must be aborted. A service in the state `unknown` proves nothing either way. */
export function objection(
  placement: Placement,
  status: StatusDocument,
  ranks: Explanation['nodes'] = [],
): string | undefined {
  const { node, isRunning, service: before, storage } = placement;
  const service = status.services.find(({ id }) => id === before.id);
  if (service === undefined) return 'the guest was removed from cluster.xml';
  if (service.state === 'unknown') return undefined;
  if (!status.nodes.some(({ name, standing }) => name === node && PRESENT.includes(standing)))
    return `${node} has failed or left the cluster`;
  // The helper detects the end of a running guest, and reports the cause.
  if (isRunning) return undefined;
  if (service.since !== before.since || !STOPPED.includes(service.state) || isUnmanaged(status, service))
    return 'the guest was started, or its service changed state';
  if (ranks.some((one) => one.node === node && one.storageReady === false))
    return `the copy on ${node} is no longer current`;
  return storageProblem(status, storage);
}

function isUnmanaged({ maintenance }: StatusDocument, { frozen }: ServiceStatus): boolean {
  return frozen || maintenance !== undefined;
}
