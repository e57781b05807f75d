/** Tries the ping targets now and then, so that one that never answers is known before two nodes lose each other. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { pingOnce } from '#src/fencing/isolation.ts';
import type { Cancel, Commands, Millis } from '#src/host/ports.ts';

export interface PingWatch {
  start(): void;
  warnings(): readonly Condition[];
  /** Targets that have answered, and did so until a moment ago as far as known. */
  answering(): readonly string[];
  stop(): void;
}

export interface PingWatchDeps extends Pick<NodeContext, 'clock' | 'config' | 'emit'> {
  readonly commands: Commands;
}

/** Interval of the checks: a loss must be judged by recent answers. */
const CHECK_EVERY: Millis = 30_000;
/** A target that fell silent within so many deadtimes before a loss may have done so for the same reason. */
const NEWS_DEADTIMES = 3;

/** Ping targets in use: only two nodes without a witness need them. */
export function pingTargets({ heartbeat, quorum }: ClusterConfig): readonly string[] {
  return quorum.twoNode ? heartbeat.ping : [];
}

export function createPingWatch({ config, commands, clock, emit }: PingWatchDeps): PingWatch {
  const failing = new Map<string, Condition>();
  /** When each target was first found silent after its last answer, monotonic ms; undefined while it answers. */
  const silentSince = new Map<string, Millis | undefined>();
  let timer: Cancel = () => {};
  let stopped = false;

  async function check(target: string): Promise<void> {
    const answer = await pingOnce(commands, target);
    if (stopped) return;
    const problem =
      answer === 'answers' ? undefined : condition('ping.failed', { target, canPing: answer === 'silent' });
    if (answer === 'answers') silentSince.set(target, undefined);
    else if (silentSince.has(target)) silentSince.set(target, silentSince.get(target) ?? clock.now());
    if (failing.get(target)?.text === problem?.text) return;
    if (problem === undefined) {
      failing.delete(target);
      emit({ name: 'ping.back', message: `ping target ${target} answers again` });
    } else {
      failing.set(target, problem);
      emit({ name: 'ping.failed', message: problem.text });
    }
  }

  async function checkAll(): Promise<void> {
    for (const target of pingTargets(config())) await check(target);
    if (!stopped) timer = clock.after(CHECK_EVERY, () => void checkAll());
  }

  return {
    start() {
      if (pingTargets(config()).length > 0) void checkAll();
    },
    warnings: () => [...failing.values()],
    answering() {
      const { deadtime } = config().heartbeat;
      const isNews = (since: Millis | undefined): boolean =>
        since === undefined || clock.now() - since < NEWS_DEADTIMES * deadtime;
      return pingTargets(config()).filter(
        (target) => silentSince.has(target) && isNews(silentSince.get(target)),
      );
    },
    stop() {
      stopped = true;
      timer();
    },
  };
}
