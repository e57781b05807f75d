/** Shared by all tests of a guest on DRBD: the lab, skipping after a failure, and the check for a second copy. */
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { skipAfterFailure } from '#test/runner/sequence.ts';
import type { VmCluster } from './cluster.ts';
import type { DesignName } from './designs.ts';
import { createDrbdGuest, type DrbdGuest } from './drbd-guest.ts';
import type { VmLab } from './lab.ts';

export const peerOf = (node: string): string => (node === 'n1' ? 'n2' : 'n1');

/** The commands that each BMC has received since the lab was created. */
export async function ordersOf(lab: VmLab): Promise<Readonly<Record<string, readonly string[]>>> {
  const all = lab.nodes.map(async (node) => {
    return [node, (await lab.orders(node)).map(({ order }) => order)] as const;
  });
  return Object.fromEntries(await Promise.all(all));
}

/**
 * Each test continues from the state that the previous one left. `made` receives the guest before the first test.
 * `isExpected` accepts console errors that a test has caused by removing the guest's disk.
 */
export function defineScenarios(
  design: DesignName,
  made: (guest: DrbdGuest) => void,
  isExpected: (line: string) => boolean = () => false,
  settings: Partial<VmCluster> = {},
): void {
  let guest: DrbdGuest | undefined;
  beforeAll(async () => {
    guest = await createDrbdGuest(design, undefined, settings);
    made(guest);
  });
  skipAfterFailure();
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await guest?.findings());
    expect((await guest?.doubles())?.filter((line) => !isExpected(line)) ?? []).toEqual([]);
  });
  afterAll(async () => guest?.lab.destroy());
}
