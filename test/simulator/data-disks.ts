/**
 * Simulates the speed of each host's data disk, which holds one volume for every DRBD device, and its kernel statistics.
 * A hang ends when the host loses power, as it does for a controller whose firmware has crashed.
 */

import type { Millis } from '#src/base/ports.ts';
import type { Timeline } from '#src/sim/clock.ts';

export type DiskSpeed = 'ok' | 'saturated' | 'crawls' | 'hangs';

export interface DataDisks {
  speed(node: number): DiskSpeed;
  /** Submits a request to the volume, unless one is in flight. Returns true if the disk has no delay. */
  submit(node: number, minor: number): boolean;
  /** The age of the request in flight, if there is one. */
  busyFor(node: number, minor: number): Millis | undefined;
  /** Resolves when the volume has completed a write of metadata. Never resolves if the host loses power first. */
  write(node: number, minor: number): Promise<void>;
  /** Like `write`, for a DRBD command. The kernel serializes the commands, so all others wait too. */
  lock(node: number, minor: number): void;
  /** Runs `command` once the host's earlier commands have completed. */
  whenUnlocked(node: number, command: () => void): void;
  tick(): void;
  powerLost(node: number): void;
  /** The files in /proc and /sys. */
  kernelFiles(node: number): ReadonlyMap<string, string>;
  setSpeed(node: number, speed: DiskSpeed): void;
  isLocked(node: number): boolean;
}

interface Volume {
  since: Millis | undefined;
  requests: number;
  waited: Millis;
  readonly waiters: (() => void)[];
}

const LATENCY_MS: Readonly<Record<DiskSpeed, Millis>> = {
  ok: 0,
  saturated: 3_000,
  crawls: 3_000,
  hangs: Infinity,
};
/** A saturated disk has the latency of a crawling one, but completes this many requests of other users per tick. */
const OTHER_REQUESTS = 10;

export function createDataDisks(
  timeline: Timeline,
  count: number,
  isAttached: (node: number, minor: number) => boolean,
): DataDisks {
  const speeds = new Map<number, DiskSpeed>();
  /** Only the hosts whose disk has had a fault are tracked. The last volume stands for the disk's other users. */
  const volumes = new Map<number, readonly Volume[]>();
  const locks = new Map<number, Promise<void>>();
  const speed = (node: number): DiskSpeed => speeds.get(node) ?? 'ok';
  const idle = (): readonly Volume[] =>
    Array.from({ length: count + 1 }, () => ({ since: undefined, requests: 0, waited: 0, waiters: [] }));

  function submit(node: number, minor: number): boolean {
    const volume = volumes.get(node)?.[minor];
    if (volume !== undefined) volume.since ??= timeline.now;
    return speed(node) === 'ok';
  }

  function write(node: number, minor: number): Promise<void> {
    return new Promise((resolve) => {
      if (submit(node, minor)) resolve();
      else volumes.get(node)?.[minor]?.waiters.push(resolve);
    });
  }

  function whenUnlocked(node: number, command: () => void): void {
    const lock = locks.get(node);
    if (lock === undefined) command();
    else void lock.then(() => whenUnlocked(node, command));
  }

  return {
    speed,
    setSpeed(node, value) {
      if (value !== 'ok' && !volumes.has(node)) volumes.set(node, idle());
      speeds.set(node, value);
    },
    submit,
    busyFor(node, minor) {
      const since = volumes.get(node)?.[minor]?.since;
      return since === undefined ? undefined : timeline.now - since;
    },
    isLocked: (node) => locks.has(node),
    write,
    lock: (node, minor) =>
      void locks.set(
        node,
        write(node, minor).then(() => void locks.delete(node)),
      ),
    whenUnlocked,
    tick() {
      for (const [node, all] of volumes)
        for (const [minor, volume] of all.entries()) {
          if (minor === count && speed(node) === 'saturated') {
            volume.requests += OTHER_REQUESTS;
            volume.waited += OTHER_REQUESTS * LATENCY_MS.saturated;
          }
          if (volume.since === undefined || timeline.now - volume.since < LATENCY_MS[speed(node)]) continue;
          volume.requests += 1;
          volume.waited += timeline.now - volume.since;
          volume.since = undefined;
          for (const resolve of volume.waiters.splice(0)) resolve();
        }
    },
    powerLost(node) {
      locks.delete(node);
      if (speed(node) === 'hangs') speeds.delete(node);
      if (volumes.has(node)) volumes.set(node, idle());
    },
    kernelFiles(node) {
      const all = volumes.get(node) ?? [];
      const files = new Map<string, string>();
      const lines = [statistics('sdb', all)];
      for (const [minor, volume] of all.slice(0, count).entries()) {
        lines.push(statistics(`dm-${minor}`, [volume]), statistics(`drbd${minor}`, [volume]));
        files.set(`/sys/class/block/dm-${minor}/slaves/sdb`, '');
        if (isAttached(node, minor)) files.set(`/sys/class/block/drbd${minor}/slaves/dm-${minor}`, '');
      }
      return files.set('/proc/diskstats', lines.join('\n'));
    },
  };
}

function statistics(name: string, volumes: readonly Volume[]): string {
  const sum = (field: 'requests' | 'waited'): number => volumes.reduce((total, one) => total + one[field], 0);
  const inFlight = volumes.filter(({ since }) => since !== undefined).length;
  return `8 0 ${name} 0 0 0 0 ${sum('requests')} 0 ${8 * sum('requests')} ${Math.round(sum('waited'))} ${inFlight} 0 0`;
}
