/** The timeouts and monitor intervals of a resource: the agent's defaults, overridden by cluster.xml. */
import type { AgentTiming } from '#src/config/agent.ts';
import type { ActionOverride } from '#src/config/model.ts';

type MonitorTiming = AgentTiming['monitors'][number];

/**
 * `<action>` elements override the agent's values. Depth `*` matches every monitor. A depth that the agent does not
 * declare is added, and runs if cluster.xml sets its interval. An interval of 0 disables a monitor.
 */
export function effectiveTiming(timing: AgentTiming, actions: readonly ActionOverride[]): AgentTiming {
  return {
    startTimeout:
      actions.findLast(({ name, timeout }) => name === 'start' && timeout)?.timeout ?? timing.startTimeout,
    stopTimeout:
      actions.findLast(({ name, timeout }) => name === 'stop' && timeout)?.timeout ?? timing.stopTimeout,
    monitors: actions.filter(isMonitor).reduce(overrideMonitors, timing.monitors),
  };
}

/** Whether cluster.xml sets the timeout of the monitor at this depth. */
export function hasConfiguredTimeout(actions: readonly ActionOverride[], depth: number): boolean {
  return actions.some((one) => isMonitor(one) && Boolean(one.timeout) && ['*', depth].includes(one.depth));
}

/** rgmanager calls a monitor `status`. */
function isMonitor(action: ActionOverride): boolean {
  return action.name === 'monitor' || action.name === 'status';
}

function overrideMonitors(
  monitors: AgentTiming['monitors'],
  action: ActionOverride,
): AgentTiming['monitors'] {
  const { depth } = action;
  if (depth !== '*' && !monitors.some((monitor) => monitor.depth === depth)) {
    const timeout = action.timeout ?? Math.max(20_000, ...monitors.map((monitor) => monitor.timeout));
    return [...monitors, { depth, interval: action.interval ?? 0, timeout }];
  }
  return monitors.map((monitor) => {
    if (depth === '*') return { ...replaced(monitor, action), interval: forAll(monitor, action) };
    return monitor.depth === depth ? replaced(monitor, action) : monitor;
  });
}

function replaced(monitor: MonitorTiming, action: ActionOverride): MonitorTiming {
  return {
    depth: monitor.depth,
    interval: action.interval ?? monitor.interval,
    timeout: action.timeout ?? monitor.timeout,
  };
}

/** Depth `*` does not enable a monitor that is disabled by default. */
function forAll(monitor: MonitorTiming, action: ActionOverride): number {
  return monitor.interval === 0 ? 0 : (action.interval ?? monitor.interval);
}
