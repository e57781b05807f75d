/**
 * Detects changes to the files in which libvirt keeps the persistent and live definitions of guests. libvirt replaces a
 * file by renaming a new one, so the files are read only after their directory has changed.
 */
import { type Cancel, type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { checksum } from '#src/wire/checksum.ts';

export interface LibvirtFiles {
  /** Checks the directories. Call this once per second. The result increases if a file may have changed. Never rejects. */
  check(): Promise<number>;
  /** A checksum of the guest's files that is no older than the last check. Never rejects. */
  digest(guest: string): Promise<string>;
  stop(): void;
}

const RUNNING = '/run/libvirt/qemu';
const DIRECTORIES = ['/etc/libvirt/qemu', RUNNING];

/** `changed` is called as soon as libvirt has stored a change of a running guest, such as a snapshot or a block job. */
export function createLibvirtFiles(
  files: Pick<Files, 'read' | 'stat' | 'watch'>,
  changed: (guest: string) => void = () => {},
): LibvirtFiles {
  let unwatch: Cancel | undefined;
  let isStopped = false;
  const digests = new Map<string, Promise<string>>();
  let checking: Promise<number> | undefined;
  let lastTimes = '';
  let isSteady = false;
  let generation = 0;

  /** Returns NaN if the time is unknown. */
  async function changeTime(directory: string): Promise<number> {
    const found = await files.stat(directory).catch(() => ({ changed: undefined }));
    return found === undefined ? 0 : (found.changed ?? Number.NaN);
  }

  function onChange(name: string): void {
    if (!name.endsWith('.xml')) return;
    const guest = name.slice(0, -'.xml'.length);
    digests.delete(guest);
    changed(guest);
  }

  async function check(): Promise<number> {
    const times = await Promise.all(DIRECTORIES.map(changeTime));
    if (times.at(-1) !== 0 && !isStopped)
      unwatch ??= files.watch?.(RUNNING, onChange, () => {
        unwatch = undefined;
      });
    const isSame = times.join() === lastTimes && !times.includes(Number.NaN);
    // Two changes can have the same timestamp, so the files are read once more after the last visible change.
    if (!isSame || !isSteady) {
      digests.clear();
      generation += 1;
    }
    [lastTimes, isSteady, checking] = [times.join(), isSame, undefined];
    return generation;
  }

  async function read(guest: string): Promise<string> {
    const contents = DIRECTORIES.map((directory) => readTextOrEmpty(files, `${directory}/${guest}.xml`));
    return checksum(JSON.stringify(await Promise.all(contents)));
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
