/**
 * Decides whether a target whose heartbeats resume during a fence may be admitted. Every command sent to its devices
 * must verifiably have completed, because a late `off` would power off a member.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import type { Comeback } from '#src/fencing/fence-types.ts';
import type { MethodPlan, UnusableMethod } from '#src/fencing/plan.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import { type AttemptPorts, readAll, signOfLife } from '#src/fencing/readings.ts';

export interface ComebackWatch {
  /** Resolves when the target could rejoin. Never resolves without `comeback`. */
  returned(comeback: Comeback | undefined, cancel: AbortSignal): Promise<void>;
  /** Records when the agents of a power-off command have exited. */
  trackPowerOff<T>(commands: Promise<T>): Promise<T>;
  /**
   * Waits until even a slow device has executed the last command, then reads the power state. Returns a description of
   * the reading, or undefined if the target is off. If no trusted device can be read, a target that sends heartbeats
   * may still be admitted.
   */
  settle(methods: readonly FenceMethod[], cancel: AbortSignal): Promise<string | undefined>;
  /** Resolves when the target disappears again, or its time to rejoin expires. */
  letIn(comeback: Comeback | undefined, cancel: AbortSignal): Promise<void>;
}

const POLL_INTERVAL: Millis = 500;

export function createComebackWatch(
  ports: AttemptPorts,
  plan: (method: FenceMethod) => Promise<MethodPlan | UnusableMethod>,
  resumed: boolean,
): ComebackWatch {
  const { clock } = ports;
  // The coordinator of an earlier view may have sent commands at an unknown time. Its agents have exited, so the
  // current time is a safe upper bound.
  let lastCommandAt: Millis = resumed ? clock.now() : -Infinity;

  return {
    async returned(comeback, cancel) {
      if (comeback === undefined) return new Promise(() => {});
      while (!comeback.returned() && !cancel.aborted) await pause(clock, POLL_INTERVAL, cancel);
    },
    async trackPowerOff(commands) {
      try {
        return await commands;
      } finally {
        lastCommandAt = clock.now();
      }
    },
    async settle(methods, cancel) {
      await pause(clock, Math.max(lastCommandAt + landingTime(methods) - clock.now(), 0), cancel);
      for (const method of methods) {
        const planned = await plan(method);
        if (planned.kind === 'unusable') continue;
        if (!planned.off.every(({ cutsPower, doubted }) => cutsPower && doubted !== true)) continue;
        const reading = await readAll(ports, planned.off, cancel);
        if (reading.kind === 'off' && (await signOfLife(ports, planned.off, cancel)) === undefined)
          return undefined;
        if (reading.kind === 'on') return `status of ${reading.device} reads on`;
      }
      return 'none of its fence devices can be read';
    },
    async letIn(comeback, cancel) {
      const end = clock.now() + (comeback?.timeout ?? 0);
      while (comeback?.returned() === true && clock.now() < end && !cancel.aborted)
        await pause(clock, POLL_INTERVAL, cancel);
    },
  };
}
