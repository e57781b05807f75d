/** Interprets the output of `systemctl show`. The properties are documented in org.freedesktop.systemd1(5). */
import { parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import type { MonitorResult } from '#src/config/agent.ts';

export const SHOWN = [
  'Id',
  'LoadState',
  'ActiveState',
  'SubState',
  'Result',
  'MainPID',
  'ControlPID',
  'TasksCurrent',
  'ControlGroup',
  'UnitFileState',
  'Type',
  'TimeoutStartUSec',
  'TimeoutStopUSec',
  'Job',
  'Triggers',
  'InvocationID',
] as const;

export type UnitState = Readonly<Partial<Record<(typeof SHOWN)[number], string>>>;

/** Returns undefined if the output contains no state, which means that systemd did not respond. */
export function parseUnit(text: string): UnitState | undefined {
  const pairs = text
    .split('\n')
    .filter((line) => line.includes('='))
    .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1).trim()] as const);
  const state: UnitState = Object.fromEntries(pairs);
  return state.ActiveState === undefined ? undefined : state;
}

/** Only an active or reloading unit is running. A failed unit without processes is not running. */
export function judgeUnit(state: UnitState, isProbe = false): MonitorResult {
  const name = state.Id ?? 'the unit';
  switch (state.ActiveState) {
    case 'active':
    case 'reloading':
    case 'refreshing':
      return { status: 'running', reason: '' };
    case 'activating':
      return {
        status: 'degraded',
        reason: `systemd is starting ${name} (${state.SubState ?? 'activating'})`,
      };
    case 'deactivating':
      return { status: 'failed', reason: `systemd is stopping ${name}` };
    case 'inactive':
    case 'failed':
      if (hasProcesses(state))
        return { status: 'failed', reason: `${name} is ${state.ActiveState}, but still has processes` };
      // A start job waits for the unit's dependencies, and outlives the systemctl that queued it.
      if (Number(state.Job) > 0)
        return { status: isProbe ? 'unknown' : 'degraded', reason: `systemd has queued a job for ${name}` };
      return { status: 'not-running', reason: whyDown(name, state) };
    default:
      return { status: 'unknown', reason: `${name} is in state "${state.ActiveState ?? ''}"` };
  }
}

/** Whether the unit is stopping, or is between the stop and the start of a restart. */
export function isCycling({ ActiveState, Job }: UnitState): boolean {
  return (
    ActiveState === 'deactivating' ||
    ((ActiveState === 'inactive' || ActiveState === 'failed') && Number(Job) > 0)
  );
}

/** Whether the unit's program has exited, and systemd is waiting to start it again because of `Restart=`. */
export function awaitsAutoRestart({ SubState }: UnitState): boolean {
  return SubState?.startsWith('auto-restart') === true;
}

function whyDown(name: string, state: UnitState): string {
  if (state.LoadState === 'not-found') return `${name} does not exist on this node`;
  if (state.LoadState === 'masked') return `${name} is masked`;
  return state.ActiveState === 'failed' ? `${name} has failed (${state.Result ?? 'no reason given'})` : '';
}

function hasProcesses(state: UnitState): boolean {
  return [state.MainPID, state.ControlPID, state.TasksCurrent].some((text) => {
    const count = Number(text);
    // systemd reports 2^64 - 1 for an unset value.
    return Number.isInteger(count) && count > 0 && count < 2 ** 31;
  });
}

/** Parses a time span such as `1min 30s`; see systemd.time(7). Returns undefined for `infinity` or invalid input. */
export function parseSpan(text: string | undefined): Millis | undefined {
  const parts = (text ?? '').split(' ').map((part) => {
    const micros = /^(\d+)us$/.exec(part);
    return micros === null
      ? parseDuration(part.replace(/^(.*\d)min$/, '$1m'), 'rgmanager')
      : Number(micros[1]) / 1000;
  });
  return parts.reduce<number | undefined>(
    (sum, part) => (sum === undefined || part === undefined ? undefined : sum + part),
    0,
  );
}
