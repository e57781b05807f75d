/**
 * What the daemon's periodic checks know about the guests in the local libvirt. A reading stays current until libvirt
 * changes the guest's files or restarts. Whatever starts, stops or moves a guest asks libvirt itself.
 */
import type { Clock, Files, Millis } from '#src/base/ports.ts';
import { createGuestFiles, type GuestFiles } from './guest-files.ts';
import { type GuestReading, readGuest } from './read-guest.ts';
import type { Answer, Virsh } from './virsh.ts';

export interface Reading {
  readonly found: GuestReading;
  /** The time just before libvirt was queried, in wall-clock ms. */
  readonly readAt: Millis;
}

/** No method rejects. */
export interface LibvirtModel extends GuestFiles {
  /** The guest's last reading if it is current and libvirt responds, and otherwise a new one. */
  current(virsh: Virsh, guest: string): Promise<Reading>;
  /** Asks libvirt, for a decision or before a change. The next call of `current` does so too. */
  fresh(virsh: Virsh, guest: string): Promise<Reading>;
  /** Returns a client that discards the guest's last reading when it defines the guest. */
  changing(virsh: Virsh, guest: string): Virsh;
  /** Discards the guest's last reading. */
  forget(guest: string): void;
  /** Whether `virsh managedsave` has left a memory image of the guest. */
  isSaved(virsh: Virsh, guest: string): Promise<boolean>;
  /** Any reading of the QEMU guests that is younger than this is still current. */
  validAge(): Millis;
  /** `changed` is called as soon as libvirt has stored a change of a running guest, such as a snapshot or a block job. */
  listen(changed: (guest: string) => void): void;
}

export interface LibvirtModelPorts {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly files: Pick<Files, 'read' | 'stat' | 'watch'>;
}

interface Known {
  readonly at: Millis;
  readonly digest: string;
  readonly reading: Reading;
}

/** Each reading is repeated at this age, for changes that the files do not show. */
const COMPLETE_MS: Millis = 5 * 60_000;
/** The guests are checked together, and share one list within this time. */
const SHARED_MS: Millis = 1_000;
/** The files are checked once per second, unless this node has no guests or is not a member. */
const UNCHECKED_MS: Millis = 3_000;
/** A reading of all guests that has ended this long after a change is assumed to have begun after it. */
const READING_MS: Millis = 20_000;

export function createLibvirtModel({ clock, files }: LibvirtModelPorts): LibvirtModel {
  const listeners = new Set<(guest: string) => void>();
  const known = new Map<string, Known>();
  let listed: { readonly at: Millis; readonly answer: Promise<Answer> } | undefined;
  let checked = { generation: -1, at: -Infinity, changedAt: -Infinity };
  const stored = createGuestFiles(files, (guest) => {
    listed = undefined;
    for (const listener of listeners) listener(guest);
  });

  function listSaved(virsh: Virsh): Promise<Answer> {
    if (listed === undefined || clock.now() - listed.at >= SHARED_MS)
      listed = { at: clock.now(), answer: virsh(['list', '--name', '--all', '--with-managed-save']) };
    return listed.answer;
  }

  async function fresh(virsh: Virsh, guest: string): Promise<Reading> {
    known.delete(guest);
    return { readAt: clock.wall(), found: await readGuest(virsh, guest) };
  }

  return {
    ...stored,
    fresh,
    async check() {
      const generation = await stored.check();
      const at = clock.now();
      checked = { generation, at, changedAt: generation === checked.generation ? checked.changedAt : at };
      return generation;
    },
    async current(virsh, guest) {
      const [at, digest, last] = [clock.now(), await stored.digest(guest), known.get(guest)];
      const isCurrent = last?.digest === digest && at - last.at < COMPLETE_MS;
      if (isCurrent && (await listSaved(virsh)).kind === 'done') return last.reading;
      const reading = await fresh(virsh, guest);
      // A Xen guest has no files that would show its changes.
      if (reading.found.kind === 'known' && digest !== '') known.set(guest, { at, digest, reading });
      return reading;
    },
    changing: (virsh, guest) => (args, input) => {
      if (args[0] === 'define') known.delete(guest);
      return virsh(args, input);
    },
    forget: (guest) => void known.delete(guest),
    async isSaved(virsh, guest) {
      const answer = await listSaved(virsh);
      return answer.kind === 'done' && answer.stdout.split('\n').includes(guest);
    },
    validAge() {
      const now = clock.now();
      return now - checked.at < UNCHECKED_MS
        ? Math.min(COMPLETE_MS, now - checked.changedAt - READING_MS)
        : 0;
    },
    listen: (changed) => void listeners.add(changed),
  };
}
