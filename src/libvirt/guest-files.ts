/**
 * Detects changes to the files in which libvirt keeps the persistent and live definitions of guests, because libvirt
 * reports no event for a snapshot or for most `--config` changes. It replaces a file by renaming a new one, so the files are
 * read only after their directory has changed.
 */
import { checksum } from '#src/base/checksum.ts';
import { type Cancel, type Files, readTextOrEmpty } from '#src/base/ports.ts';

export interface GuestFiles {
  /** Checks the directories. Call this once per second. The result increases if a file may have changed. Never rejects. */
  check(): Promise<number>;
  /** A checksum of the guest's files that is no older than the last check, and empty if there are none. Never rejects. */
  digest(guest: string): Promise<string>;
  stop(): void;
}

const RUNNING = '/run/libvirt/qemu';
const DIRECTORIES = ['/etc/libvirt/qemu', RUNNING];
/** libvirt creates this file when it starts, and it then loads any definitions that were changed without it. */
const DRIVER_PID = 'driver.pid';

/** `changed` is called without a check for the file of a running guest. */
export function createGuestFiles(
  files: Pick<Files, 'read' | 'stat' | 'watch'>,
  changed: (guest: string) => void = () => {},
): GuestFiles {
  let unwatch: Cancel | undefined;
  let isStopped = false;
  const digests = new Map<string, Promise<string>>();
  let checking: Promise<number> | undefined;
  let lastTimes: readonly number[] = [];
  let isSteady = false;
  let hasEvents = false;
  let generation = 0;

  /** Returns NaN if the time is unknown. */
  async function changeTime(directory: string): Promise<number> {
    const found = await files.stat(directory).catch(() => ({ changed: undefined }));
    return found === undefined ? 0 : (found.changed ?? Number.NaN);
  }

  function onChange(name: string): void {
    hasEvents = true;
    if (name === DRIVER_PID) isSteady = false;
    if (!name.endsWith('.xml')) return;
    generation += 1;
    const guest = name.slice(0, -'.xml'.length);
    digests.delete(guest);
    changed(guest);
  }

  async function check(): Promise<number> {
    const times = await Promise.all(DIRECTORIES.map(changeTime));
    const [stored, running] = times.map((time, index) => time === lastTimes[index]);
    // The events name the files that have changed. A change without any shows that they were lost.
    const isSame = stored === true && (running === true || (hasEvents && unwatch !== undefined));
    if (times.at(-1) !== 0 && !isStopped)
      unwatch ??= files.watch?.(RUNNING, onChange, () => {
        unwatch = undefined;
      });
    // Two changes can have the same timestamp, so the files are read once more after the last visible change.
    if (!isSame || !isSteady) {
      digests.clear();
      generation += 1;
    }
    [lastTimes, isSteady, hasEvents, checking] = [times, isSame, false, undefined];
    return generation;
  }

  async function read(guest: string): Promise<string> {
    const paths = [
      `${RUNNING}/${DRIVER_PID}`,
      ...DIRECTORIES.map((directory) => `${directory}/${guest}.xml`),
    ];
    const [pid, ...texts] = await Promise.all(paths.map((path) => readTextOrEmpty(files, path)));
    return texts.join('') === '' ? '' : checksum(JSON.stringify([pid, texts]));
  }

  return {
    check() {
      checking ??= check();
      return checking;
    },
    async digest(guest) {
      await checking;
      return digests.getOrInsertComputed(guest, read);
    },
    stop() {
      isStopped = true;
      unwatch?.();
    },
  };
}
