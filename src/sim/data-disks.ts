/** The data disk of each host, which holds one volume for every DRBD device. Only the tests make it slow. */
import type { Millis } from '#src/base/ports.ts';

export interface DataDisks {
  speed(node: number): 'ok' | 'saturated' | 'crawls' | 'hangs';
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
}

export const FAST_DISKS: DataDisks = {
  speed: () => 'ok',
  submit: () => true,
  busyFor: () => undefined,
  write: async () => {},
  lock() {},
  whenUnlocked: (_, command) => command(),
  tick() {},
  powerLost() {},
  kernelFiles: () => new Map([['/proc/diskstats', '8 0 sdb 0 0 0 0 0 0 0 0 0 0 0']]),
};
