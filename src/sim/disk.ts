/**
 * The disk of a simulated host. Writes take time. A power loss discards unsynced data, and a write in progress may or
 * may not complete. The disk can be slow, fill up, become read-only, fail, hang, and tear writes.
 */
import type { Dice } from './random.ts';

export type DiskMode = 'ok' | 'slow' | 'fails' | 'hangs' | 'full' | 'read-only';

export interface Disk {
  readonly files: Map<string, Content>;
  /** The behavior of new writes. /run is in memory and is not affected. */
  writes: 'ok' | 'slow' | 'fail' | 'hang' | 'read-only';
  /** Capacity in bytes; Infinity by default. */
  room: number;
  /** Whether the next power loss leaves a partially written file. */
  tears: boolean;
  /** Files that were torn, corrupted or wiped. Data missing from them is not a violation. */
  readonly damaged: Set<string>;
  /** Removes all files and marks them as damaged. */
  wipe(): void;
  /** The total size of all files in bytes. */
  used(): number;
  /** Sets `writes` and `room`, completing hung writes if the disk recovers. Returns true if anything changed. */
  become(mode: DiskMode): boolean;
  /** Replaces a file and clears its damaged mark. */
  put(path: string, data: Uint8Array): void;
  /** Appends to a file. With `sync`, its entire content survives a power loss. */
  extend(path: string, data: Uint8Array, sync: boolean): void;
  /** Marks a write as in progress until its `end` is called. A power loss may tear it. */
  begin(path: string, data: Uint8Array): Write;
  isWriting(path: string): boolean;
  /** Calls `done` when the disk stops hanging. */
  afterHang(done: () => void): void;
  /** Discards unsynced data and calls `torn` with the path of each torn file. */
  powerLost(dice?: Dice, torn?: (path: string) => void): void;
}

export interface Write {
  end(): void;
}

interface Content {
  /** Content as programs see it. */
  now: Uint8Array;
  /** The content after a power loss, or undefined if the file would not exist. */
  safe: Uint8Array | undefined;
  /** The buffer of a growing file, of which `now` is a prefix. */
  readonly space?: Uint8Array;
}

const NOTHING = new Uint8Array();

export function createDisk(): Disk {
  const files = new Map<string, Content>();
  const damaged = new Set<string>();
  const inProgress = new Set<{ readonly path: string; readonly data: Uint8Array }>();
  let hung: (() => void)[] = [];
  const used = (): number => {
    let sum = 0;
    for (const { now } of files.values()) sum += now.byteLength;
    return sum;
  };

  return {
    files,
    writes: 'ok',
    room: Infinity,
    tears: false,
    damaged,
    used,
    become(mode) {
      const before = { writes: this.writes, room: this.room };
      this.writes = WRITES[mode];
      // The program that has filled the disk also takes any space that is freed.
      this.room = mode === 'full' ? 0 : Infinity;
      const waiting = this.writes === 'hang' ? [] : hung;
      if (waiting.length > 0) hung = [];
      for (const done of waiting) done();
      return before.writes !== this.writes || before.room !== this.room;
    },
    wipe() {
      for (const path of files.keys()) damaged.add(path);
      files.clear();
    },
    put(path, data) {
      files.set(path, { now: data, safe: data });
      damaged.delete(path);
    },
    extend(path, data, sync) {
      const before = files.get(path);
      const held = before?.now ?? NOTHING;
      let space = before?.space ?? NOTHING;
      const length = held.length + data.length;
      if (space.length < length) {
        space = new Uint8Array(2 * length);
        space.set(held);
      }
      // Appending in place is safe because earlier readers see only their own prefix.
      space.set(data, held.length);
      const now = space.subarray(0, length);
      files.set(path, { now, safe: sync ? now : before?.safe, space });
    },
    begin(path, data) {
      const write = { path, data };
      inProgress.add(write);
      return { end: () => inProgress.delete(write) };
    },
    isWriting: (path) => [...inProgress].some((write) => write.path === path),
    afterHang(done) {
      hung.push(done);
    },
    powerLost(dice, torn) {
      for (const [path, { now, safe }] of files) {
        if (safe === undefined) files.delete(path);
        else if (now !== safe) files.set(path, { now: safe, safe });
      }
      hung = [];
      for (const { path, data } of this.tears && dice !== undefined ? inProgress : []) {
        this.tears = false;
        const part = data.slice(0, dice?.below(data.length));
        files.set(path, { now: part, safe: part });
        damaged.add(path);
        torn?.(path);
      }
      inProgress.clear();
    },
  };
}

const WRITES: Readonly<Record<DiskMode, Disk['writes']>> = {
  ok: 'ok',
  slow: 'slow',
  fails: 'fail',
  hangs: 'hang',
  full: 'ok',
  'read-only': 'read-only',
};
