/** Checks the ping targets periodically, so that a target that never responds is known before the nodes split. */
import type { Commands, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createLoop, type Loop } from '#src/cluster/base/monitor.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { pingOnce } from '#src/fencing/isolation.ts';

export interface PingWatch extends Loop {
  warnings(): readonly Condition[];
  /** The targets that are responding, or were until very recently. */
  answering(): readonly string[];
}

export interface PingWatchDeps extends Pick<NodeContext, 'clock' | 'config' | 'emit'> {
  readonly commands: Commands;
}

/** The check interval. It is short because only recent replies help to decide which node is cut off. */
const CHECK_EVERY: Millis = 30_000;
/** If a target stopped responding within this many deadtimes before the peer was lost, both may have the same cause. */
const RECENT_DEADTIMES = 3;

/** The ping targets in use. Only a two-node cluster without a witness needs them. */
export function pingTargets({ heartbeat, quorum }: ClusterConfig): readonly string[] {
  return quorum.twoNode ? heartbeat.ping : [];
}

export function createPingWatch({ config, commands, clock, emit }: PingWatchDeps): PingWatch {
  const failing = new Map<string, Condition>();
  /** When each target first failed after its last reply, monotonic ms. Undefined while it responds. */
  const silentSince = new Map<string, Millis | undefined>();
  const loop = createLoop(clock, checkAll);

  async function check(target: string): Promise<void> {
    const answer = await pingOnce(commands, target);
    if (loop.stopped.aborted) return;
    const problem =
      answer === 'answers' ? undefined : condition('ping.failed', { target, canPing: answer === 'silent' });
    if (answer === 'answers') silentSince.set(target, undefined);
    else if (silentSince.has(target)) silentSince.set(target, silentSince.get(target) ?? clock.now());
    if (failing.get(target)?.text === problem?.text) return;
    if (problem === undefined) {
      failing.delete(target);
      emit({ name: 'ping.back', message: `ping target ${target} is responding again` });
    } else {
      failing.set(target, problem);
      emit({ name: 'ping.failed', message: problem.text });
    }
  }

  async function checkAll(): Promise<Millis> {
    for (const target of pingTargets(config())) await check(target);
    return CHECK_EVERY;
  }

  return {
    ...loop,
    start() {
      if (pingTargets(config()).length > 0) loop.start();
    },
    warnings: () => [...failing.values()],
    answering() {
      const { deadtime } = config().heartbeat;
      const isRecent = (since: Millis | undefined): boolean =>
        since === undefined || clock.now() - since < RECENT_DEADTIMES * deadtime;
      return pingTargets(config()).filter(
        (target) => silentSince.has(target) && isRecent(silentSince.get(target)),
      );
    },
  };
}
