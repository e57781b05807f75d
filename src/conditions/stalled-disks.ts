/** The texts of the warnings about a data disk that hangs or is extremely slow. */

import type { Millis } from '#src/base/ports.ts';
import { type Advice, advise } from './advise.ts';
import { firstOf } from './format.ts';
import { picket } from './picket.ts';
import { abandonCopies } from './remedies.ts';
import type { Wording } from './types.ts';

interface StalledDisk {
  readonly node: string;
  readonly disks: string;
}

interface HungDisk extends StalledDisk {
  /** The node's services on that disk. */
  readonly services: readonly string[];
  readonly lacksData: boolean;
  readonly after: Millis;
  /** Why the node is not fenced automatically. */
  readonly obstacle: string | undefined;
  readonly survivor: string | undefined;
  readonly unfenceable?: readonly string[];
}

export function hungDisk(disk: HungDisk): Wording {
  const { node, disks, services, after, obstacle, survivor } = disk;
  const fact = `the data disk ${disks} of ${node} hangs`;
  if (services.length === 0) return { summary: fact, remedies: [repair(node)] };
  const next =
    obstacle === undefined
      ? `If a request hangs for ${after / 1_000} s, ${node} is fenced, and its services restart on the other copy`
      : `${node} is not fenced, because ${obstacle}`;
  return {
    summary: `${fact}, which blocks ${firstOf(services, 3)}. ${next}`,
    remedies: [repair(node), ...(survivor === undefined ? [] : overrides(disk, survivor))],
  };
}

function overrides({ node, lacksData, unfenceable }: HungDisk, on: string): readonly Advice[] {
  const fence = { ...picket('fence', node), on };
  if (!lacksData)
    return [
      advise`to restart all services of ${node} on ${on}, power off ${node}, or run on ${on}: ${fence}`,
    ];
  return [
    advise`reset ${node}, which may revive the disk: ${fence}`,
    ...abandonCopies('the disk is lost', node, on, unfenceable?.includes(node)),
  ];
}

export function slowDisk({
  node,
  disks,
  isDetached,
}: StalledDisk & { readonly isDetached: boolean }): Wording {
  const state = isDetached
    ? 'was detached from DRBD because it was extremely slow'
    : 'is extremely slow, which delays the writes on both nodes';
  return { summary: `the data disk ${disks} of ${node} ${state}`, remedies: [repair(node)] };
}

function repair(node: string): Advice {
  return advise`check the kernel log of ${node}, and repair or replace the disk or its controller`;
}
