/** Adds to the simulated disk writes that are slow, fail, hang or are torn. */
import { HostError } from '#src/base/ports.ts';
import { Disk, isInMemory, type Write } from '#src/sim/disk.ts';
import type { Dice } from '#src/sim/random.ts';

export type DiskMode = 'ok' | 'slow' | 'fails' | 'hangs' | 'full' | 'read-only';
type Writes = 'ok' | 'slow' | 'fail' | 'hang' | 'read-only';

const WRITES: Readonly<Record<DiskMode, Writes>> = {
  ok: 'ok',
  slow: 'slow',
  fails: 'fail',
  hangs: 'hang',
  full: 'ok',
  'read-only': 'read-only',
};
/** The duration of an fsync on a failing disk. */
const MIN_SLOW_MS = 200;
const MAX_SLOW_MS = 4_000;

export class TestDisk extends Disk {
  /** Whether the next power loss leaves a partially written file. */
  tears = false;
  /** Files that were torn, corrupted or wiped. Data missing from them is not a violation. */
  readonly damaged = new Set<string>();
  readonly #inProgress = new Set<Write>();
  readonly #hung: (() => void)[] = [];
  #writes: Writes = 'ok';

  /** The behavior of new writes. */
  get writes(): Writes {
    return this.#writes;
  }

  set writes(writes: Writes) {
    this.#writes = writes;
    this.isReadOnly = writes === 'read-only';
  }

  /** Completes the hung writes if the disk recovers. Returns true if anything changed. */
  override become(mode: DiskMode): boolean {
    const { writes, room } = this;
    super.become(mode === 'full' ? mode : 'ok');
    this.writes = WRITES[mode];
    if (mode !== 'hangs') for (const finish of this.#hung.splice(0)) finish();
    return writes !== this.writes || room !== this.room;
  }

  /** Removes all files and marks them as damaged. */
  wipe(): void {
    for (const path of this.files.keys()) this.damaged.add(path);
    this.files.clear();
  }

  isWriting(path: string): boolean {
    return this.#inProgress.values().some((write) => write.path === path);
  }

  override refusal(path: string): HostError | undefined {
    if (this.writes !== 'fail' || isInMemory(path)) return super.refusal(path);
    return new HostError('EIO', `cannot write ${path}: input/output error`);
  }

  override put(path: string, data: Uint8Array): void {
    super.put(path, data);
    this.damaged.delete(path);
  }

  override sync(write: Write, complete: () => void): void {
    if (!isInMemory(write.path)) this.#inProgress.add(write);
    super.sync(write, () => {
      this.#inProgress.delete(write);
      complete();
    });
  }

  /** Calls `torn` for each torn file. */
  override powerLost(dice?: Dice, torn?: () => void): void {
    super.powerLost();
    this.#hung.length = 0;
    for (const { path, data } of this.tears && dice !== undefined ? this.#inProgress : []) {
      this.tears = false;
      super.put(path, data.slice(0, dice?.below(data.length)));
      this.damaged.add(path);
      torn?.();
    }
    this.#inProgress.clear();
  }

  protected override schedule(write: Write, finish: () => void): void {
    const writes = isInMemory(write.path) ? 'ok' : this.writes;
    if (writes === 'hang') this.#hung.push(finish);
    else if (writes === 'slow') write.timeline.after(write.dice.between(MIN_SLOW_MS, MAX_SLOW_MS), finish);
    else super.schedule(write, finish);
  }

  protected override survivesExit(write: Write): boolean {
    // A write that will be torn must remain in progress.
    if (this.tears && write.life.abrupt) return false;
    this.#inProgress.delete(write);
    return super.survivesExit(write);
  }
}
