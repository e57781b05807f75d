/**
 * A note on disk that records this host's role in a guest's migration. libvirt reports a guest that has arrived but
 * never run as "paused (user)", exactly like a guest that an operator paused, so only this note can distinguish them.
 * The note survives a daemon restart, but not a reboot.
 */
import type { Files, Millis } from '#src/base/ports.ts';
import type { Handover, Operation } from '#src/config/agent.ts';
import { instanceName } from '../instance.ts';

export type HandoverNote =
  /** `guard` identifies the process that may resume the guest (handover-guard.ts). */
  | { readonly role: 'target'; readonly guard?: Millis }
  /**
   * `guest`: its state before the migration. `gone`: the migration succeeded, and the guest can never run here
   * again.
   */
  | { readonly role: 'source'; readonly guest: Handover; readonly gone?: true };

type Place = Pick<Operation, 'runDirectory' | 'resource' | 'ports'>;

interface Reader {
  readonly runDirectory: string;
  readonly resource: { readonly name: string };
  readonly ports: { readonly files: Pick<Files, 'read'> };
}

export async function readHandoverNote(place: Reader): Promise<HandoverNote | undefined> {
  const data = await place.ports.files.read(handoverNotePath(place));
  return data && (JSON.parse(new TextDecoder().decode(data)) as HandoverNote);
}

export async function writeHandoverNote(place: Place, note: HandoverNote): Promise<void> {
  const { files } = place.ports;
  await files.makeDirectory(`${place.runDirectory}/handovers`, 0o755);
  await files.writeDurably(handoverNotePath(place), new TextEncoder().encode(JSON.stringify(note)));
}

export function removeHandoverNote(place: Place): Promise<void> {
  return place.ports.files.remove(handoverNotePath(place));
}

/** Withdraws the guard's permission to resume the guest. The note stays, because the guest may still be an unaccepted copy. */
export async function dismissGuard(place: Place): Promise<void> {
  const note = await readHandoverNote(place);
  if (note?.role !== 'target' || note.guard === undefined) return;
  // A full run directory must not prevent a stop.
  await writeHandoverNote(place, { role: 'target' }).catch(() => removeHandoverNote(place));
}

export function handoverNotePath({ runDirectory, resource }: Reader): string {
  return `${runDirectory}/handovers/${instanceName('vm:', resource.name)}`;
}
