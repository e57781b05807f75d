/**
 * The disk of a simulated host, which can fill up or become read-only. Writes take time. A power loss discards unsynced
 * data, and a write in progress may or may not complete. /run is in memory, so no fault affects it.
 */
import { HostError } from '#src/base/ports.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import type { Dice } from './random.ts';

/** A write that waits for the disk. */
export interface Write {
  readonly path: string;
  readonly data: Uint8Array;
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly life: Life;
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

/** The duration of an fsync on a disk with a write cache. */
const MIN_SYNC_MS = 1;
const MAX_SYNC_MS = 3;

export function isInMemory(path: string): boolean {
  return path.startsWith('/run/');
}

export class Disk {
  readonly files = new Map<string, Content>();
  /** Capacity in bytes. */
  room = Infinity;
  protected isReadOnly = false;

  become(mode: 'ok' | 'full' | 'read-only'): void {
    this.isReadOnly = mode === 'read-only';
    // The program that has filled the disk also takes any space that is freed.
    this.room = mode === 'full' ? 0 : Infinity;
  }

  /** The total size of all files in bytes. */
  used(): number {
    return this.files.values().reduce((sum, { now }) => sum + now.byteLength, 0);
  }

  checkRoom(path: string, more: number): void {
    if (this.room !== Infinity && !isInMemory(path) && this.used() + more > this.room)
      throw new HostError('ENOSPC', `cannot write ${path}: no space left on device`);
  }

  /** The error with which a write fails immediately. */
  refusal(path: string): HostError | undefined {
    if (!this.isReadOnly || isInMemory(path)) return undefined;
    return new HostError('EROFS', `cannot write ${path}: read-only file system`);
  }

  put(path: string, data: Uint8Array): void {
    this.files.set(path, { now: data, safe: data });
  }

  /** Appends to a file. With `sync`, its entire content survives a power loss. */
  extend(path: string, data: Uint8Array, sync: boolean): void {
    const before = this.files.get(path);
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
    this.files.set(path, { now, safe: sync ? now : before?.safe, space });
  }

  /** Calls `complete` after the sync delay, or possibly when the daemon exits first. */
  sync(write: Write, complete: () => void): void {
    let isPending = true;
    this.schedule(write, () => {
      if (!isPending) return;
      isPending = false;
      complete();
    });
    write.life.onEnd(() => {
      if (isPending && this.survivesExit(write)) complete();
      isPending = false;
    });
  }

  powerLost(): void {
    for (const [path, { now, safe }] of this.files) {
      if (safe === undefined) this.files.delete(path);
      else if (now !== safe) this.files.set(path, { now: safe, safe });
    }
  }

  protected schedule({ path, timeline, dice }: Write, finish: () => void): void {
    // A probe takes a fixed time, so that it does not shift the random numbers of a scenario.
    timeline.after(path.endsWith('.probe') ? MIN_SYNC_MS : dice.between(MIN_SYNC_MS, MAX_SYNC_MS), finish);
  }

  protected survivesExit({ dice }: Write): boolean {
    return dice.chance(0.5);
  }
}
