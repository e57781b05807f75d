/**
 * Detects changes to the files in which libvirt keeps the persistent and live definitions of guests. libvirt replaces a
 * file by renaming a new one, so the files are read only after their directory has changed.
 */
import { type Files, readTextOrEmpty } from '#src/host/ports.ts';
import { checksum } from '#src/wire/checksum.ts';

export interface LibvirtFiles {
  /** Checks the directories. Call this once per second. The result increases if a file may have changed. Never rejects. */
  check(): Promise<number>;
  /** A checksum of the guest's files that is no older than the last check. Never rejects. */
  digest(guest: string): Promise<string>;
}

const DIRECTORIES = ['/etc/libvirt/qemu', '/run/libvirt/qemu'];

export function createLibvirtFiles(files: Pick<Files, 'read' | 'stat'>): LibvirtFiles {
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

  async function check(): Promise<number> {
    const times = await Promise.all(DIRECTORIES.map(changeTime));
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
      const digest = digests.get(guest) ?? read(guest);
      digests.set(guest, digest);
      return digest;
    },
  };
}
