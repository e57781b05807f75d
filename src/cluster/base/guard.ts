/** Contains the exceptions of the code that only reports, but runs in the core. reporter/supervisor.ts creates the guards. */
import type { Monitor } from './monitor.ts';

/** Wraps `work`. If it throws or rejects, a condition is raised, and `fallback` provides the result. */
export type Guard = <Args extends readonly unknown[], Result>(
  work: (...args: Args) => Result,
  fallback: () => NoInfer<Awaited<Result>>,
) => (...args: Args) => Result | Awaited<Result>;

export interface GuardDeps {
  /** Wraps the monitor's timers and background work. Without it, an exception is fatal. */
  readonly guard?: Guard;
}

export const unguarded: Guard = (work) => work;
export const skip = (): void => {};

export function guardMonitor(guard: Guard, monitor: Monitor): Required<Monitor> {
  const none = (): readonly never[] => [];
  return {
    start: guard(monitor.start ?? skip, skip),
    reloaded: guard(monitor.reloaded ?? skip, skip),
    follow: guard(monitor.follow ?? skip, skip),
    peerChanged: guard(monitor.peerChanged ?? skip, skip),
    heard: guard(monitor.heard ?? skip, skip),
    viewEnded: guard(monitor.viewEnded ?? skip, skip),
    warnings: guard(monitor.warnings ?? none, none),
    waits: guard(monitor.waits ?? none, none),
    stop: guard(monitor.stop ?? skip, skip),
  };
}
