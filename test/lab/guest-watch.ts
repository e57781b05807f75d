/**
 * Continuously polls libvirt on every host to record where each guest runs, and whether one ever ran on two hosts. It does not
 * rely on anything that Picket reports. A paused guest is not treated as running.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from './lab.ts';
import { until } from './until.ts';
import { openVirsh, type VirshShell } from './virsh-shell.ts';

const PAUSE_MS = 50;
/** A slower host is skipped, because its libvirt is hung or it has just died. */
const TIMEOUT_MS = 1_000;

export interface GuestWatch {
  /** Describes each time that a guest was found running on two hosts. Invariant S1 requires that there are none. */
  readonly doubles: readonly string[];
  /** Where it executed, one entry for each change: `['n1', 'n2']` = first on n1, then on n2. */
  places(guest: string): readonly string[];
  /** Resolves when `places` ends with that node. The watch can lag seconds behind Picket and the guest's console. */
  seenOn(guest: string, node: string): Promise<void>;
  /** The number of rounds in which every host responded. */
  rounds(): number;
  /** Does not poll during `work`, which measures the load on libvirt. */
  paused<T>(work: () => Promise<T>): Promise<T>;
  /** The last round is over when it resolves. */
  stop(): Promise<void>;
}

/** From now on, until `stop`. Hosts may go off and come back. */
export function watchGuests(lab: Lab): GuestWatch {
  const shells = new Map<string, VirshShell>();
  const doubles: string[] = [];
  const places = new Map<string, string[]>();
  let rounds = 0;
  let stopped = false;
  let pauses = 0;

  /** The guests that run on the node; undefined if libvirt does not respond. */
  async function running(node: string): Promise<ReadonlySet<string> | undefined> {
    try {
      const shell = shells.get(node) ?? (await openVirsh(lab, node));
      shells.set(node, shell);
      const answer = await shell.ask('list --name --state-running', TIMEOUT_MS);
      if (answer.includes('error:')) throw new Error(answer);
      return new Set(answer.split('\n').filter((name) => name !== ''));
    } catch {
      shells.get(node)?.close();
      shells.delete(node);
      return undefined;
    }
  }

  /** The hosts are queried in sequence, so the first one is queried again to prove that both ran the guest simultaneously. */
  async function round(): Promise<void> {
    const seen = new Map<string, string>();
    let all = true;
    for (const node of lab.nodes) {
      const here = await running(node);
      all &&= here !== undefined;
      for (const guest of here ?? []) {
        const before = seen.get(guest);
        const still = before === undefined ? undefined : await running(before);
        if (still?.has(guest) === true) doubles.push(`${guest} on ${before} and on ${node} at ${Date.now()}`);
        seen.set(guest, node);
      }
    }
    for (const [guest, node] of seen) {
      const known = places.get(guest) ?? [];
      if (known.at(-1) !== node) known.push(node);
      places.set(guest, known);
    }
    if (all) rounds += 1;
  }

  const over = (async () => {
    while (!stopped) {
      if (pauses === 0) await round();
      await sleep(PAUSE_MS);
    }
    for (const shell of shells.values()) shell.close();
  })();
  return {
    doubles,
    places: (guest) => [...(places.get(guest) ?? [])],
    async seenOn(guest, node) {
      await until(
        `the watch to find ${guest} on ${node}`,
        () => places.get(guest)?.at(-1) === node || undefined,
        30_000,
        () => String(places.get(guest)),
      );
    },
    rounds: () => rounds,
    paused(work) {
      pauses += 1;
      return work().finally(() => {
        pauses -= 1;
      });
    },
    async stop() {
      stopped = true;
      await over;
    },
  };
}
