/**
 * Ends an online verification that waits for the hung disk of a Secondary. The Primary keeps an extent locked until the peer
 * has read it (got_OVResult). A write to that extent is not sent, and `ko-count` limits only the requests that were sent.
 */
import type { DrbdResource } from '#src/base/ports.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { prerequisiteRecordOf, unreadyBy } from '#src/cluster/ledger/prerequisite-records.ts';
import type { DrbdContext } from './context.ts';
import { hasAllData } from './decision.ts';

/** Call this only while the local disks work, because the disconnection waits for them. */
export async function endStalledVerifications(deps: DrbdContext): Promise<void> {
  const { drbd, log } = deps;
  for (const resource of hungOnPeers(deps)) {
    const found = await drbd.recent(resource);
    if (found !== undefined && 'problem' in found) return;
    if (found === undefined || !verifiesSecondary(found)) continue;
    log.warn({ resource }, "aborting a DRBD verification, because the peer's disk hangs");
    const failure = await drbd.resetConnection(resource);
    if (failure !== undefined)
      log.warn({ resource, error: failure.reason }, 'cannot reset the DRBD connection');
  }
}

function hungOnPeers({ self, known, membership }: DrbdContext): ReadonlySet<string> {
  const { activeView, ledger } = membership().agreement;
  const inUse = known().filter(({ replica }) => replica?.writable && replica.connected);
  const hung = (activeView?.members ?? []).flatMap(({ id, incarnation }) => {
    if (id === self.id || inUse.length === 0) return [];
    const record = prerequisiteRecordOf(ledger, id);
    return inUse.filter(({ service }) => unreadyBy(record, incarnation.boot, service).copy?.fault === 'hung');
  });
  return new Set(hung.flatMap(({ name, service }) => (isUnmanaged(ledger, service) ? [] : name)));
}

/** With a second Primary or more copies, a disconnection would end in a fence. */
function verifiesSecondary(resource: DrbdResource): boolean {
  const [peer, second] = resource.connections;
  return hasAllData(resource) && !second && peer?.isVerifying === true && peer.peerRole === 'Secondary';
}
