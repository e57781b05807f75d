/**
 * What the daemon knows about the guests in the local libvirt. A reading stays current until libvirt changes the guest's
 * files, restarts or stops responding. Whatever starts, stops or moves a guest asks libvirt itself.
 */
import { sameJson } from '#src/base/json.ts';
import type { Clock, Files, Millis } from '#src/base/ports.ts';
import { createGuestFiles } from './guest-files.ts';
import { type GuestReading, readGuest } from './read-guest.ts';
import { guestNames, isStandIn } from './stand-in-name.ts';
import type { Answer, Virsh } from './virsh.ts';

export interface Reading {
  readonly found: GuestReading;
  /** The time just before libvirt was queried, in wall-clock ms. */
  readonly readAt: Millis;
}

/** A guest as it was last read. The definitions are those of LocalGuest, and remain while libvirt does not respond. */
export interface GuestState {
  readonly definition?: string | undefined;
  readonly live?: string | undefined;
  readonly isSilent?: true;
}

/** No method rejects. */
export interface LibvirtModel {
  /** `qemu` is undefined if no QEMU guest is managed. Xen has no files that show changes, so readings are reused only if `isAlone`. */
  follow(qemu: Virsh | undefined, isAlone: boolean): void;
  /** Does the periodic work that is due, and returns the delay until the next call. Call it after `follow`, and when all guests have changed. */
  check(): Promise<Millis | undefined>;
  /** The guest's last reading if it is current, and otherwise a new one. */
  current(virsh: Virsh, guest: string): Promise<Reading>;
  /** Asks libvirt, for a decision or before a change. */
  fresh(virsh: Virsh, guest: string): Promise<Reading>;
  /** Whether the listeners will be called when the guest changes. */
  isCurrent(guest: string): boolean;
  /** Discards the guest's last reading. */
  forget(guest: string): void;
  /** The guests that were found. The map and each state keep their identity until they change. */
  guests(): ReadonlyMap<string, GuestState>;
  /** The names of the active guests, or undefined if libvirt does not respond. */
  running(virsh: Virsh): Promise<readonly string[] | undefined>;
  /** Whether `virsh managedsave` has left a memory image of the guest. */
  isSaved(virsh: Virsh, guest: string): Promise<boolean>;
  /** Any reading of the guests that is younger than this is still current. */
  validAge(): Millis;
  /** `changed` is called as soon as a guest may have changed, and without a name if that applies to all. */
  listen(changed: (guest?: string) => void): void;
  stop(): void;
}

export interface LibvirtModelPorts {
  readonly clock: Pick<Clock, 'now' | 'wall'>;
  readonly files: Pick<Files, 'read' | 'stat' | 'list' | 'watch'>;
}

interface Known {
  readonly at: Millis;
  readonly reading: Promise<Reading>;
  /** The stored file may differ from what libvirt has loaded. A reading lacks the passwords, so this includes every file with one. */
  isEdited?: boolean;
}

/** The interval of the checks for what has no events: snapshot metadata, a reload, and a libvirt that hangs. */
const ROUND_MS: Millis = 30_000;
/** The files are checked at this interval while they cannot be watched. */
const UNWATCHED_MS: Millis = 1_000;
/** Each reading is repeated at this age. */
const COMPLETE_MS: Millis = 5 * 60_000;
/** The guests are checked together, and share one list within this time. */
const SHARED_MS: Millis = 1_000;
/** A reading of all guests that has ended this long after a change is assumed to have begun after it. */
const READING_MS: Millis = 20_000;

export const nextRound = (now: Millis): Millis => (Math.floor(now / ROUND_MS) + 1) * ROUND_MS;

export function createLibvirtModel({ clock, files }: LibvirtModelPorts): LibvirtModel {
  const listeners = new Set<(guest?: string) => void>();
  const known = new Map<string, Known>();
  /** The start of the reading that each guest's state comes from. */
  const readFrom = new Map<string, Millis>();
  let states: ReadonlyMap<string, GuestState> = new Map();
  let active: Promise<Answer> | undefined;
  let saved: { readonly at: Millis; readonly answer: Promise<Answer> } | undefined;
  let followed: { readonly qemu: Virsh | undefined; readonly isAlone: boolean } | undefined;
  let changedAt = -Infinity;
  const stored = createGuestFiles(files, changed);
  let roundAt: Millis = 0;
  const isReliable = (): boolean => followed?.qemu !== undefined && followed.isAlone && stored.isWatched();

  function changed(guest?: string): void {
    if (guest !== undefined && isStandIn(guest)) return;
    if (guest === undefined) known.clear();
    else known.delete(guest);
    [active, saved, changedAt] = [undefined, undefined, clock.now()];
    for (const listener of listeners) listener(guest);
  }

  function record(guest: string, state: GuestState | undefined, from: Millis): void {
    if (from < (readFrom.get(guest) ?? from)) return;
    readFrom.set(guest, from);
    if (sameJson(state, states.get(guest))) return;
    const next = new Map(states);
    if (state === undefined) next.delete(guest);
    else next.set(guest, state);
    states = next;
  }

  async function read(virsh: Virsh, guest: string, at: Millis): Promise<Reading> {
    const readAt = clock.wall();
    const found = await readGuest(virsh, guest);
    const state = found.kind === 'known' ? { definition: found.definition, live: found.live } : undefined;
    if (found.kind === 'silent') known.delete(guest);
    record(guest, found.kind === 'silent' ? { ...states.get(guest), isSilent: true } : state, at);
    return { found, readAt };
  }

  function fresh(virsh: Virsh, guest: string): Promise<Reading> {
    const at = clock.now();
    const reading = read(virsh, guest, at);
    if (isReliable()) known.set(guest, { at, reading });
    return reading;
  }

  async function running(virsh: Virsh): Promise<readonly string[] | undefined> {
    const at = clock.now();
    const isNew = active === undefined || !isReliable();
    if (active === undefined || isNew) active = virsh(['list', '--name']);
    const answer = await active;
    if (answer.kind !== 'done') return undefined;
    const names = guestNames(answer.stdout);
    // Nothing reads a guest that is not managed once it has stopped.
    for (const [guest, { live }] of isNew ? states : [])
      if (live !== undefined && !names.includes(guest)) record(guest, undefined, at);
    return names;
  }

  /** A reload of libvirt activates a file that was edited manually, and leaves no trace. */
  async function isEdited(guest: string, { found }: Reading): Promise<boolean> {
    const text = (await stored.newerFile(guest))?.trimEnd();
    return text !== undefined && (found.kind !== 'known' || !text.endsWith(found.definition.trimEnd()));
  }

  async function round(virsh: Virsh): Promise<void> {
    roundAt = nextRound(clock.now());
    active = undefined;
    if ((await running(virsh)) === undefined) changed();
    await stored.checkSnapshots();
    // The guests take turns, so that they need only one connection.
    for (const [guest, last] of [...known]) {
      if (known.get(guest) !== last) continue;
      last.isEdited ??= await isEdited(guest, await last.reading);
      if (!last.isEdited && clock.now() - last.at < COMPLETE_MS) continue;
      await fresh(virsh, guest);
      for (const listener of listeners) listener(guest);
    }
  }

  return {
    follow(qemu, isAlone) {
      followed = { qemu, isAlone };
      if (!isReliable()) known.clear();
    },
    async check() {
      const qemu = followed?.qemu;
      if (qemu === undefined) return undefined;
      await stored.check();
      if (clock.now() >= roundAt) await round(qemu);
      return stored.isWatched() ? roundAt - clock.now() : UNWATCHED_MS;
    },
    current: (virsh, guest) => known.get(guest)?.reading ?? fresh(virsh, guest),
    fresh,
    isCurrent: (guest) => known.has(guest),
    forget: (guest) => void known.delete(guest),
    guests: () => states,
    running,
    async isSaved(virsh, guest) {
      if (saved === undefined || clock.now() - saved.at >= SHARED_MS)
        saved = { at: clock.now(), answer: virsh(['list', '--name', '--all', '--with-managed-save']) };
      const answer = await saved.answer;
      return answer.kind === 'done' && answer.stdout.split('\n').includes(guest);
    },
    validAge: () => (isReliable() ? Math.min(COMPLETE_MS, clock.now() - changedAt - READING_MS) : 0),
    listen: (listener) => void listeners.add(listener),
    stop: stored.stop,
  };
}
