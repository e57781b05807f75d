/** Returns the definition and the firmware state from which a stopped guest would start, for its backup. */
import type { StoredState } from '#src/api/types/guest-results.ts';
import type { Millis } from '#src/base/ports.ts';
import { guestRecord, lastUsage } from '#src/cluster/ledger/guest-records.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import type { GuestEditorDeps } from './edit.ts';
import { whyDisksOutdated } from './start-check.ts';
import { unavailable } from './sync-context.ts';

const STORAGE_MS: Millis = 20_000;

type Deps = Pick<
  GuestEditorDeps,
  'ledger' | 'store' | 'peers' | 'synchronizer' | 'ports' | 'members' | 'rpc' | 'nodeName'
>;

export async function storedState(deps: Deps, guest: string): Promise<StoredState> {
  const { ledger, store, peers, synchronizer, ports } = deps;
  const refused = (message: string): StoredState => ({ ok: false, message, definition: '', firmware: '' });
  const own = await synchronizer.sync(guest, 'flush');
  const unrecorded = (await peers.collect(guest)) ?? own.unrecorded;
  if (unrecorded !== undefined) return refused(unrecorded);
  const texts = { definition: '', firmware: '' };
  for (const part of ['definition', 'firmware'] as const) {
    const record = guestRecord(ledger(), guest, part);
    if (record === undefined) continue;
    const text = await store.obtain(record.digest);
    if (text === undefined) return refused(`cannot read the guest's ${part}: ${unavailable(record.by)}`);
    texts[part] = text;
  }
  if (texts.definition === '')
    return refused('the cluster has no definition of the guest. Start the guest once, and try again');
  const comparison = findOtherData(deps, guest);
  const disks = diskImages(texts.definition);
  const outdated = await whyDisksOutdated({
    guest,
    disks,
    ledger: ledger(),
    commands: ports.commands,
    timeout: STORAGE_MS,
  });
  if (outdated !== undefined) return refused(outdated);
  const otherData = await comparison;
  return { ok: true, message: '', ...texts, ...(otherData.length > 0 && { otherData }) };
}

async function findOtherData(
  { ledger, members, rpc, nodeName }: Deps,
  guest: string,
): Promise<NonNullable<StoredState['otherData']>> {
  const { by, devices = [] } = lastUsage(ledger(), guest) ?? {};
  if (devices.length === 0) return [];
  const requests = members().map(async (id) => {
    const node = nodeName(id);
    const reply = await rpc().ask(id, 'guest-other-data', { guest });
    if (!(reply instanceof Error)) return reply.cause === undefined ? [] : [{ node, cause: reply.cause }];
    // A lost reply must not let an outdated disk replace the last good backup.
    return node === by
      ? []
      : [{ node, cause: `the disks could not be compared with those on ${by}: ${reply.message}` }];
  });
  return (await Promise.all(requests)).flat();
}
