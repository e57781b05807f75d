/**
 * The fence agents that this node runs, as coordinator or for one: none of them outlives its view. A node says what it
 * runs for a new view only after its agents of the old one are gone, so that no late command hits a node that has come
 * back.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import { confirmedCommands } from './confirmed-commands.ts';
import { createFenceHelper, type FenceHelper, type FenceHelperDeps } from './helper.ts';

export interface FenceAgentRuns extends Pick<FenceHelper, 'answer' | 'follow'> {
  /** Resolves when no fence agent of an earlier view runs any more. */
  readonly agentsGone: Promise<void>;
  /**
   * To be awaited before this node answers for a new view. Undefined when there is nothing to wait for. Bounded: an
   * agent that can't be killed (it hangs in the kernel) must not keep this node from any view.
   */
  quiet(): Promise<void> | undefined;
  /** Awaits quiet(), then returns the result of `say`. */
  afterAgents<T>(say: () => T): Promise<T>;
  /** Ends the view's agents. `stopped` resolves when those that this node ran as coordinator are gone. */
  viewEnded(stopped: Promise<void> | undefined): void;
}

export interface FenceAgentRunsDeps extends FenceHelperDeps {
  readonly deadtime: () => Millis;
  readonly clock: Clock;
}

export interface FenceAgentRunsParts extends Pick<NodeContext, 'clock' | 'config' | 'membership'> {
  readonly node: Pick<NodeDeps, 'self' | 'ports' | 'log' | 'events' | 'catalog'>;
  readonly liveness: FenceHelperDeps['liveness'];
}

export function createFenceAgentRuns(deps: FenceAgentRunsDeps): FenceAgentRuns {
  const helper = createFenceHelper(deps);
  let agentsGone: Promise<void> = Promise.resolve();
  let ending = 0;

  function quiet(): Promise<void> | undefined {
    if (ending === 0) return undefined;
    // Less than a deadtime: after that the member that waits for the answer counts this node as silent.
    const bound = new AbortController();
    const patience = pause(deps.clock, deps.deadtime() / 2, bound.signal);
    return Promise.race([agentsGone, patience]).then(() => bound.abort());
  }

  return {
    answer: helper.answer,
    follow: helper.follow,
    get agentsGone() {
      return agentsGone;
    },
    quiet,
    async afterAgents(say) {
      await quiet();
      return say();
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

/** The fence agents of a node: its helper's agents run only while the node is sure of itself. */
export function fenceAgentRunsOf({
  node,
  config,
  membership,
  liveness,
  clock,
}: FenceAgentRunsParts): FenceAgentRuns {
  const { ports, log, catalog, events, self } = node;
  const confirmed = (): Promise<void> | undefined => membership().stallCheck.confirmed();
  return createFenceAgentRuns({
    self: self.id,
    config,
    clock,
    confirmed,
    liveness,
    agreement: () => membership().agreement,
    restarting: () => membership().state === 'restarting',
    ports: { ...ports, commands: confirmedCommands(ports.commands, confirmed), confirmed, log, catalog },
    emit: (event) => events.emit(event),
    deadtime: () => config().heartbeat.deadtime,
  });
}
