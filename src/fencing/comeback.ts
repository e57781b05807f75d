/**
 * Decides whether a target that is heard again while it is to be fenced may be let in: all that was sent to its devices
 * must verifiably be over, as a late `off` would hit a member.
 */
import type { FenceMethod } from '#src/config/model.ts';
import type { Comeback } from '#src/fencing/fence-types.ts';
import type { MethodPlan, UnusableMethod } from '#src/fencing/plan.ts';
import { landingTime } from '#src/fencing/power-times.ts';
import { type AttemptPorts, readAll, signOfLife } from '#src/fencing/readings.ts';
import { type Millis, pause } from '#src/host/ports.ts';

export interface ComebackWatch {
  /** Resolves when the target could be a member again; never without `comeback`. */
  returned(comeback: Comeback | undefined, cancel: AbortSignal): Promise<void>;
  /** Notes when the agents of a shot have ended. */
  noteShots<T>(shots: Promise<T>): Promise<T>;
  /**
   * Waits until even a slow device has carried out the last shot, then reads the power. Returns the reading in words;
   * undefined when it reads off. A device that can't be read, or not be believed, does not keep out a target that is
   * heard.
   */
  settle(methods: readonly FenceMethod[], cancel: AbortSignal): Promise<string | undefined>;
  /** Resolves when the target is gone again, or its time to come in is over. */
  letIn(comeback: Comeback | undefined, cancel: AbortSignal): Promise<void>;
}

const LOOK_EVERY: Millis = 500;

export function createComebackWatch(
  ports: AttemptPorts,
  plan: (method: FenceMethod) => Promise<MethodPlan | UnusableMethod>,
  resumed: boolean,
): ComebackWatch {
  const { clock } = ports;
  // Shots of an earlier view were fired at an unknown time: at the latest now, as their agents are gone.
  let lastShot: Millis = resumed ? clock.now() : -Infinity;

  return {
    async returned(comeback, cancel) {
      if (comeback === undefined) return new Promise(() => {});
      while (!comeback.returned() && !cancel.aborted) await pause(clock, LOOK_EVERY, cancel);
    },
    async noteShots(shots) {
      try {
        return await shots;
      } finally {
        lastShot = clock.now();
      }
    },
    async settle(methods, cancel) {
      await pause(clock, Math.max(lastShot + landingTime(methods) - clock.now(), 0), cancel);
      for (const method of methods) {
        const planned = await plan(method);
        if (planned.kind === 'unusable') continue;
        if (!planned.off.every(({ cutsPower, doubted }) => cutsPower && doubted !== true)) continue;
        const reading = await readAll(ports, planned.off, cancel);
        if (reading.kind === 'off' && (await signOfLife(ports, planned.off, cancel)) === undefined)
          return undefined;
        if (reading.kind === 'on') return `status of ${reading.device} reads on`;
      }
      return 'no device of it can be read';
    },
    async letIn(comeback, cancel) {
      const end = clock.now() + (comeback?.patience ?? 0);
      while (comeback?.returned() === true && clock.now() < end && !cancel.aborted)
        await pause(clock, LOOK_EVERY, cancel);
    },
  };
}
