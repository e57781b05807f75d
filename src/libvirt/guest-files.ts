/**
 * Detects changes to the files in which libvirt keeps the definitions and the snapshots of QEMU guests, because libvirt
 * reports no event for a snapshot or for most `--config` changes.
 */
import { type Cancel, type Files, readTextOrEmpty } from '#src/base/ports.ts';

/** No method rejects. */
export interface GuestFiles {
  /** Starts the watches that are missing, and detects the changes that they have not reported. */
  check(): Promise<void>;
  /** Whether changes are reported without a check. */
  isWatched(): boolean;
  /** Detects the changes of snapshot metadata, which is not watched. */
  checkSnapshots(): Promise<void>;
  /** The guest's stored definition, if it was written after libvirt had started. */
  newerFile(guest: string): Promise<string | undefined>;
  stop(): void;
}

interface Directory {
  readonly path: string;
  /** The timestamp at the last check, and the number of events before it. */
  checked?: { readonly time: number; readonly events: number };
  events: number;
  isWatched?: boolean;
  unwatch?: Cancel | undefined;
}

const STORED = '/etc/libvirt/qemu';
const RUNNING = '/run/libvirt/qemu';
/** Each of these has a directory for each guest that has had such metadata. */
const SNAPSHOTS = ['snapshot', 'checkpoint'].map((kind) => `/var/lib/libvirt/qemu/${kind}`);
/** libvirt writes this file when it starts, and it then loads any definitions that were changed without it. */
const DRIVER_PID = 'driver.pid';
/** The kernel drops events only after it has queued more than this, and Node.js does not report that. */
const MAY_OVERFLOW = 10_000;

/** `changed` is called without a name if any guest may have changed. */
export function createGuestFiles(
  files: Pick<Files, 'read' | 'stat' | 'list' | 'watch'>,
  changed: (guest?: string) => void,
): GuestFiles {
  const directories: readonly Directory[] = [STORED, RUNNING].map((path) => ({ path, events: 0 }));
  const snapshotTimes = new Map<string, number>();
  let isStopped = false;

  /** Returns 0 if the time is unknown. */
  const changeTime = async (path: string): Promise<number> =>
    (await files.stat(path).catch(() => undefined))?.changed ?? 0;

  function watch(directory: Directory): Cancel | undefined {
    function onChange(name: string): void {
      if (++directory.events % MAY_OVERFLOW === 0 || name === DRIVER_PID) changed();
      else if (name.endsWith('.xml')) changed(name.slice(0, -'.xml'.length));
    }
    return files.watch?.(directory.path, onChange, () => {
      const { isWatched } = directory;
      directory.isWatched = false;
      directory.unwatch = undefined;
      if (isWatched) changed();
    });
  }

  async function check(directory: Directory): Promise<void> {
    const { path, checked, events, isWatched: wasWatched = false } = directory;
    // The watch is a synchronous call, which needs no disk once the directory has been examined.
    if (!wasWatched && (await changeTime(path)) > 0 && !isStopped) directory.unwatch ??= watch(directory);
    const time = await changeTime(path);
    directory.isWatched = directory.unwatch !== undefined;
    directory.checked = { time, events };
    // libvirt replaces a file by renaming a new one, which changes the directory.
    const isLost = time !== checked?.time && (!wasWatched || directory.events === checked?.events);
    // A file system may have been mounted over the directory that is being watched.
    if (isLost && wasWatched) {
      directory.unwatch?.();
      Object.assign(directory, { unwatch: undefined, isWatched: false });
    }
    if (isLost || directory.isWatched !== wasWatched) changed();
  }

  return {
    check: async () => void (await Promise.all(directories.map(check))),
    isWatched: () => directories.every(({ isWatched }) => isWatched),
    async checkSnapshots() {
      for (const parent of SNAPSHOTS)
        for (const guest of await files.list(parent).catch(() => [])) {
          const path = `${parent}/${guest}`;
          const time = await changeTime(path);
          if (time !== snapshotTimes.get(path)) changed(guest);
          snapshotTimes.set(path, time);
        }
    },
    async newerFile(guest) {
      const path = `${STORED}/${guest}.xml`;
      const [written, started] = [await changeTime(path), await changeTime(`${RUNNING}/${DRIVER_PID}`)];
      return written > started ? readTextOrEmpty(files, path) : undefined;
    },
    stop() {
      isStopped = true;
      for (const { unwatch } of directories) unwatch?.();
    },
  };
}
