/**
 * Writes notes that let libvirt's hook decide without querying the daemon. The lists of managed guests and of disks are
 * persistent, because libvirt may start before this daemon. Other notes mark the guests that are being started or migrated
 * here. Each of those contains the daemon's /proc stat line, so it becomes void when the process exits.
 */
import type { Files, Log } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { DiskUser } from '#src/preflight/disks/conflicts.ts';

export interface GuestNotes {
  /** Removes stale start notes. Must be called before anything is started. Never rejects. */
  begin(): Promise<void>;
  /** Stores the list of guests in the current configuration. Never rejects. */
  managed(config: Pick<ClusterConfig, 'services'>): Promise<void>;
  /** Stores the users of disks. Without any, the hook does not check disks. Never rejects. */
  diskUsers(users: readonly DiskUser[] | undefined): Promise<void>;
  /** Allows libvirt to start the guest. Never rejects, because the hook queries the daemon if the note is missing. */
  admit(guest: string, what: GuestNote): Promise<void>;
  /** Revokes what `admit` allowed. Never rejects. */
  done(guest: string, what: GuestNote): Promise<void>;
}

/** `start` is a start by this daemon, and `coming` is an incoming migration. */
type GuestNote = 'start' | 'coming';

/** The first line of the list. The hook searches for a name followed by a tab, so it skips this line. */
const FORMAT = '# format 1\n';

/** `state` survives a reboot, `run` does not. */
export function createGuestNotes(
  files: Pick<Files, 'read' | 'writeDurably' | 'makeDirectory' | 'remove' | 'list'>,
  directories: { readonly state: string; readonly run: string },
  log: Log,
): GuestNotes {
  /** Number of operations in progress, by the path of their note. */
  const counts = new Map<string, number>();
  let own: Uint8Array = new Uint8Array();
  const inTurn = createQueue();
  /** The text of each list as last written. */
  const listed = new Map<string, string>();
  /** Serializes the writes, so that the last one wins. */
  const enqueue = (what: string, work: () => Promise<void>): Promise<void> =>
    inTurn(work).catch((error: unknown) => log.warn({ error }, `cannot record ${what}`));
  const path = (guest: string, what: GuestNote): string => `${directories.run}/${guest}.${what}`;
  /** Whether the name is unusable as a file name. */
  const isInvalidName = (guest: string): boolean => guest.includes('/');

  async function keep(name: string, text: string): Promise<void> {
    if (text === listed.get(name)) return;
    const list = `${directories.state}/${name}`;
    await files.makeDirectory(directories.state, 0o755);
    if (new TextDecoder().decode(await files.read(list)) !== text)
      await files.writeDurably(list, Buffer.from(text), 0o644);
    listed.set(name, text);
  }

  return {
    begin: () =>
      enqueue('that no guest is being started', async () => {
        own = (await files.read('/proc/self/stat')) ?? own;
        await files.makeDirectory(directories.run, 0o700);
        for (const name of await files.list(directories.run))
          await files.remove(`${directories.run}/${name}`);
      }),
    managed: (config) =>
      enqueue('which guests are managed', async () => {
        const lines = [...guestsOf(config)].map(([guest, { service }]) => `${guest}\t${service}\n`);
        await keep('managed', [FORMAT, ...lines.toSorted()].join(''));
      }),
    diskUsers: (all) =>
      enqueue('which disks the services use', () => {
        const users = all?.map(({ id, service, stage, disks }) => ({ id, service, stage, disks }));
        return keep('disks.json', users === undefined ? '' : JSON.stringify({ format: 1, users }));
      }),
    admit(guest, what) {
      const note = path(guest, what);
      counts.set(note, (counts.get(note) ?? 0) + 1);
      if (isInvalidName(guest)) return Promise.resolve();
      return enqueue(`that ${guest} may start here`, () => files.writeDurably(note, own, 0o600));
    },
    done(guest, what) {
      const note = path(guest, what);
      const left = (counts.get(note) ?? 1) - 1;
      if (left > 0) counts.set(note, left);
      else counts.delete(note);
      if (left > 0 || isInvalidName(guest)) return Promise.resolve();
      return enqueue(`that ${guest} may no longer start here`, async () => {
        await files.remove(note);
        // The hook can empty its migration permit, but cannot remove the file.
        if (what === 'coming') await files.remove(`${directories.run}/${guest}.admitted`);
      });
    },
  };
}
