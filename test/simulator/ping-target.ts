/**
 * Simulates ping. All ping targets in cluster.xml behave as a single router. Nodes respond to ping over the cluster's
 * links.
 */
import type { SimHost } from '#src/sim/host.ts';
import type { Network } from '#src/sim/network.ts';
import type { Program } from '#src/sim/processes.ts';
import type { Dice } from '#src/sim/random.ts';
import { createReach, type Reach } from '#src/sim/reach.ts';

export const PING_PROGRAM = 'ping';

export interface PingTarget {
  readonly setUp: Reach['setUp'];
  readonly isReachable: Reach['includes'];
  /** The program `ping` as that host runs it. */
  program(node: number): Program;
}

const FASTEST_MS = 1;
const SLOWEST_MS = 10;
/** How long `ping -W 1` waits for an answer. */
const TIMEOUT_MS = 1_000;
/** Time between two requests of `ping -i 0.2`. */
const INTERVAL_MS = 200;

/** Whether a ping from `by` to the target's address on that link is answered. */
export function answersPing(network: Network, by: number, target: SimHost, link: number): boolean {
  return target.answers && network.passes(by, target.id, link) && network.passes(target.id, by, link);
}

/** `answers` returns whether the node at that address replies to `by`, or undefined if it is not a node. */
export function createPingTarget(
  dice: Dice,
  answers: (by: number, address: string) => boolean | undefined,
): PingTarget {
  const reach = createReach();
  return {
    setUp: reach.setUp,
    isReachable: reach.includes,
    program: (node) => (run) => {
      const address = run.command.args.at(-1) ?? '';
      const interval = run.command.args.includes('-i') ? INTERVAL_MS : TIMEOUT_MS;
      const request = (left: number): void => {
        if (left <= 0) run.exit(1);
        else if (answers(node, address) === true) run.after(FASTEST_MS, () => run.exit(0));
        else run.after(interval, () => request(left - interval));
      };
      if (answers(node, address) !== undefined) request(TIMEOUT_MS);
      else if (reach.includes(node)) run.after(dice.between(FASTEST_MS, SLOWEST_MS), () => run.exit(0));
      else run.after(TIMEOUT_MS, () => run.exit(1));
    },
  };
}
