/**
 * A note on disk that records this host's role in a guest's migration. libvirt reports a guest that has arrived but
 * never run as "paused (user)", exactly like a guest that an operator paused, so only this note can distinguish them.
 * The note survives a daemon restart, but not a reboot.
 */
import type { Files } from '#src/host/ports.ts';
import type { Handover, Operation } from '../agent.ts';
import { instanceName } from '../instance.ts';

export type HandoverNote =
  | { readonly role: 'target' }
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
  const data = await place.ports.files.read(pathOf(place));
  return data && (JSON.parse(new TextDecoder().decode(data)) as HandoverNote);
}

export async function writeHandoverNote(place: Place, note: HandoverNote): Promise<void> {
  const { files } = place.ports;
  await files.makeDirectory(`${place.runDirectory}/handovers`, 0o755);
  await files.writeDurably(pathOf(place), new TextEncoder().encode(JSON.stringify(note)));
}

export function removeHandoverNote(place: Place): Promise<void> {
  return place.ports.files.remove(pathOf(place));
}

function pathOf({ runDirectory, resource }: Reader): string {
  return `${runDirectory}/handovers/${instanceName('vm:', resource.name)}`;
}
