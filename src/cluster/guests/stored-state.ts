/** Returns the definition and the firmware state from which a stopped guest would start, for its backup. */
import type { StoredState } from '#src/api/types/guest-commands.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import type { Millis } from '#src/host/ports.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import type { GuestEditorDeps } from './edit.ts';
import { whyDisksOutdated } from './start-check.ts';
import { unavailable } from './sync-context.ts';

const STORAGE_MS: Millis = 20_000;

export async function storedState(
  {
    ledger,
    store,
    peers,
    synchronizer,
    ports,
  }: Pick<GuestEditorDeps, 'ledger' | 'store' | 'peers' | 'synchronizer' | 'ports'>,
  guest: string,
): Promise<StoredState> {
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
  const disks = diskImages(texts.definition);
  const outdated = await whyDisksOutdated({
    guest,
    disks,
    ledger: ledger(),
    commands: ports.commands,
    timeout: STORAGE_MS,
  });
  return outdated === undefined ? { ok: true, message: '', ...texts } : refused(outdated);
}
