/** Adds to the simulated DRBD what only the rules and operators of the tests need. */
import type { Millis } from '#src/base/ports.ts';
import type { DrbdWorld } from '#src/sim/drbd.ts';
import type { FaultyDisks } from './data-disks.ts';

export interface TestDrbd extends DrbdWorld {
  readonly disks: FaultyDisks;
  /** Whether the node's hung disk has blocked its own guest for two minutes, or a second Primary for about one. */
  needsFence(node: number): boolean;
  /** Demotes the service's disks on that node, as an operator would manually. */
  demote(service: string, node: number): void;
  /** Describes any leftover from a migration or fault after everything has been repaired. */
  wrong(): string | undefined;
}

const LONG_HANG_MS: Millis = 120_000;
const TWO_PRIMARIES_HANG_MS: Millis = 55_000;

export function extendDrbd(drbd: DrbdWorld, disks: FaultyDisks): TestDrbd {
  const { devices: all, side, disksOf, changed } = drbd;
  return {
    ...drbd,
    disks,
    needsFence: (node) =>
      disks.speed(node) === 'hangs' &&
      all.some((device, minor) => {
        const isPrimary = side(device, node).role === 'Primary';
        const limit = isPrimary && side(device, 3 - node).frozen ? TWO_PRIMARIES_HANG_MS : LONG_HANG_MS;
        return (isPrimary || disks.isLocked(node)) && (disks.busyFor(node, minor) ?? 0) >= limit;
      }),
    demote(service, node) {
      for (const one of disksOf(service, node)) if (one.sides[node - 1]) side(one, node).role = 'Secondary';
      changed();
    },
    wrong() {
      for (const { name, sides, connected, shared } of all) {
        if (!shared && sides.every(({ role }) => role === 'Primary'))
          return `${name} is Primary on both nodes`;
        if (!shared && sides.some(({ twoPrimaries }) => twoPrimaries))
          return `${name} still allows two Primaries`;
        if (!connected) return `${name} is not connected`;
      }
      return undefined;
    },
  };
}
