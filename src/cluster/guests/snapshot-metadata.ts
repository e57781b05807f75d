/** Reads, removes and restores libvirt's metadata of snapshots and backup checkpoints. It never touches an image. */
import { isUnsupported } from '#src/libvirt/refusal.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { withPasswordsOf } from '#src/preflight/guests/console-passwords.ts';
import { definitionWithPasswords } from '#src/preflight/guests/definition-here.ts';

export interface Snapshot {
  readonly kind: 'snapshot' | 'checkpoint';
  readonly name: string;
  /** The XML, without console passwords. */
  readonly xml: string;
  readonly current: boolean;
}

export function snapshotId({ kind, name }: Snapshot): string {
  return `${kind} ${name}`;
}

/** Returns the snapshots and checkpoints with parents before their children. Never rejects. */
export async function readSnapshots(virsh: Virsh, guest: string): Promise<readonly Snapshot[] | Error> {
  const found: Snapshot[] = [];
  for (const kind of ['snapshot', 'checkpoint'] as const) {
    const listed = await virsh([`${kind}-list`, '--name', '--topological', '--domain', guest]);
    if (listed.kind === 'refused' && isUnsupported(listed)) continue;
    if (listed.kind !== 'done') return new Error(listed.words);
    const names = listed.stdout.split('\n').filter((name) => name !== '');
    const current =
      kind === 'snapshot' && names.length > 0
        ? await virsh(['snapshot-current', '--name', '--domain', guest])
        : undefined;
    // libvirt refuses the request when no snapshot is current.
    if (current?.kind === 'silent') return new Error(current.words);
    for (const name of names) {
      const dumped = await virsh([`${kind}-dumpxml`, '--domain', guest, `--${kind}name`, name]);
      if (dumped.kind !== 'done') return new Error(dumped.words);
      found.push({
        kind,
        name,
        xml: dumped.stdout,
        current: current?.kind === 'done' && current.stdout.trim() === name,
      });
    }
  }
  return found;
}

/** Removes the metadata, children first. Returns the first error, if any. Never rejects. */
export async function removeSnapshots(
  virsh: Virsh,
  guest: string,
  snapshots: readonly Snapshot[],
): Promise<string | undefined> {
  for (const { kind, name } of snapshots.toReversed()) {
    const answer = await virsh([`${kind}-delete`, '--metadata', '--domain', guest, `--${kind}name`, name]);
    if (answer.kind !== 'done') return answer.words;
  }
  return undefined;
}

/** Defines the metadata, with the console passwords that the guest has on this host. Returns the first error, if any. */
export async function defineSnapshots(
  virsh: Virsh,
  guest: string,
  snapshots: readonly Snapshot[],
): Promise<string | undefined> {
  const own = await definitionWithPasswords(virsh, guest);
  if (own.kind !== 'known') return own.kind === 'silent' ? own.why : 'the guest is not defined';
  for (const { kind, xml, current } of snapshots) {
    const args = [`${kind}-create`, '--redefine', ...(current ? ['--current'] : []), '--domain', guest];
    const answer = await virsh([...args, '--xmlfile', '/dev/stdin'], withPasswordsOf(own.definition, xml));
    if (answer.kind !== 'done') return answer.words;
  }
  return undefined;
}
