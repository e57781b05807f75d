/** Returns the cluster's definition of a guest, and the state from which a stopped guest would start, for its backup. */
import type { GuestDefinition, StoredState } from '#src/api/types/guest-results.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import type { Host, Millis } from '#src/base/ports.ts';
import { nearest } from '#src/base/suggest.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { NO_VIEW } from '#src/cluster/base/result.ts';
import { guestRecord, lastUsage } from '#src/cluster/ledger/guest-records.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Peers } from './peers.ts';
import { whyDisksOutdated } from './start-check.ts';
import { unavailable } from './sync-context.ts';
import type { Synchronizer } from './synchronizer.ts';
import type { TextStore } from './text-store.ts';

const STORAGE_MS: Millis = 20_000;

interface Deps extends Pick<NodeContext, 'config' | 'ledger' | 'nodeName'> {
  /** The members of the active view, including this node. */
  readonly members: () => readonly NodeId[];
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  readonly store: Pick<TextStore, 'obtain'>;
  readonly peers: Pick<Peers, 'collect'>;
  readonly synchronizer: Pick<Synchronizer, 'sync'>;
  readonly ports: Pick<Host, 'commands'>;
}

/** Records the changes that operators have made in any libvirt, and updates every libvirt that has the guest. */
export async function synchronize(deps: Deps, guest: string): Promise<string | undefined> {
  const own = await deps.synchronizer.sync(guest, 'flush');
  return (await deps.peers.collect(guest)) ?? own.unrecorded;
}

export async function currentDefinition(deps: Deps, name: string): Promise<GuestDefinition> {
  const { config, ledger } = deps;
  const missing = (code: ResultCode, message: string): GuestDefinition => ({
    ok: false,
    code,
    message,
    definition: '',
    digest: '',
  });
  const kept = guestsOf(config()).get(name);
  if (kept === undefined) return missing('NOSERVICE', notManaged(name, [...guestsOf(config()).keys()]));
  if (deps.members().length === 0) return missing('QUORUM', NO_VIEW);
  if (guestRecord(ledger(), name) === undefined) await synchronize(deps, name);
  const record = guestRecord(ledger(), name);
  const obstacle = definedByFile(kept);
  if (record === undefined)
    return missing(
      'FAIL',
      obstacle ?? `no definition of ${name} is stored yet. Define the guest on any node: virsh define FILE`,
    );
  const text = await deps.store.obtain(record.digest);
  if (text === undefined)
    return missing('FAIL', `cannot read the definition of ${name}: ${unavailable(record.by)}`);
  const message = `recorded by ${record.by}`;
  const found = { definition: text, digest: record.digest, ...(obstacle !== undefined && { obstacle }) };
  return { ok: true, code: 'SUCCESS', message, ...found };
}

export async function storedState(deps: Deps, guest: string): Promise<StoredState> {
  const { ledger, store, ports } = deps;
  const refused = (message: string): StoredState => ({ ok: false, message, definition: '', firmware: '' });
  const unrecorded = await synchronize(deps, guest);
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

function notManaged(name: string, managed: readonly string[]): string {
  const bare = name.replace(/^\w+:/, '');
  const meant = managed.includes(bare) ? bare : nearest(bare, managed);
  const hint =
    meant === undefined ? '. For a guest that Picket does not manage, use virsh' : `; did you mean ${meant}?`;
  return `there is no guest ${name} in cluster.xml${hint}`;
}

function definedByFile({ resource: { name, attributes } }: KeptGuest): string | undefined {
  const source = ['xmlfile', 'path'].find((attribute) => (attributes[attribute] ?? '') !== '');
  return source === undefined
    ? undefined
    : `${name} is defined from a file at every start (${source}="${attributes[source]}"). Edit that file on all nodes, and then run: virsh define FILE`;
}
