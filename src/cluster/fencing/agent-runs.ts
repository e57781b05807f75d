/**
 * Tracks the fence agents that this node runs, as coordinator or as helper, so that none outlives its view. A node
 * reports its services for a new view only after the agents of the old view have exited. Otherwise a late command
 * could power off a node that has rejoined.
 */
import { type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { confirmedCommands } from './confirmed-commands.ts';
import { createFenceHelper, type FenceHelper, type FenceHelperDeps } from './helper.ts';

export interface FenceAgentRuns extends Pick<FenceHelper, 'answer' | 'follow'> {
  /** Resolves when all fence agents of earlier views have exited. */
  readonly agentsGone: Promise<void>;
  /**
   * Must be awaited before this node reports for a new view. Undefined if there is nothing to wait for. The wait is
   * bounded, because an agent that hangs in the kernel must not keep this node out of every view.
   */
  quiet(): Promise<void> | undefined;
  /** Awaits quiet(), then returns the result of `report`. */
  afterAgents<T>(report: () => T): Promise<T>;
  /** Stops the agents of the view. `stopped` resolves when the agents that this node ran as coordinator exit. */
  viewEnded(stopped: Promise<void> | undefined): void;
}

export interface FenceAgentRunsDeps extends FenceHelperDeps {
  readonly deadtime: () => Millis;
  readonly clock: Clock;
}

export interface FenceAgentRunsParts extends NodeContext, Pick<FenceHelperDeps, 'liveness'> {
  readonly node: Pick<NodeDeps, 'catalog'>;
}

export function createFenceAgentRuns(deps: FenceAgentRunsDeps): FenceAgentRuns {
  const helper = createFenceHelper(deps);
  let agentsGone: Promise<void> = Promise.resolve();
  let ending = 0;

  function quiet(): Promise<void> | undefined {
    if (ending === 0) return undefined;
    // The wait is shorter than the deadtime, after which the proposer treats this node as unresponsive.
    return waitAtMost(deps.clock, deps.deadtime() / 2, agentsGone);
  }

  return {
    answer: helper.answer,
    follow: helper.follow,
    get agentsGone() {
      return agentsGone;
    },
    quiet,
    async afterAgents(report) {
      await quiet();
      return report();
    },
    viewEnded(stopped) {
      ending += 1;
      const gone = Promise.all([agentsGone, stopped, helper.viewEnded()]).then(() => {
        ending -= 1;
      });
      agentsGone = gone;
    },
  };
}

/** Creates the tracker for a node. The helper's agents run only after the stall check has passed. */
export function fenceAgentRunsOf(parts: FenceAgentRunsParts): FenceAgentRuns {
  const { ports, config, membership } = parts;
  const { catalog } = parts.node;
  const confirmed = (): Promise<void> | undefined => membership().stallCheck.confirmed();
  return createFenceAgentRuns({
    ...parts,
    confirmed,
    silentFor: (id) => membership().peer(id)?.silentFor ?? Infinity,
    agreement: () => membership().agreement,
    restarting: () => membership().state === 'restarting',
    ports: { ...ports, commands: confirmedCommands(ports.commands, confirmed), confirmed, catalog },
    deadtime: () => config().heartbeat.deadtime,
  });
}
