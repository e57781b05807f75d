/**
 * Checks L2 on every fence. With three or more nodes, only a quorate view that all of its members have stored may
 * fence. In a cluster of any size with working devices, two nodes never power each other off.
 */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { DeviceMode } from './action.ts';
import type { SimHost } from './host.ts';
import type { ReportViolation } from './invariants.ts';

export interface FencingInvariants {
  /** Exempts a fence that an operator requested. */
  asked(target: number): void;
  fired(by: number, target: number): void;
  /** Called right before the device cuts the power. */
  landed(by: number, target: number): void;
}

export interface FencingInvariantsDeps {
  readonly config: () => ClusterConfig;
  readonly host: (id: number) => SimHost;
  readonly mode: (node: number) => DeviceMode;
  /** Delay of the node's device after its answer, 0 unless it is `late`. */
  readonly lateness: (node: number) => Millis;
  readonly now: () => Millis;
  readonly report: ReportViolation;
  /** See ViewInvariants. */
  readonly weakness: (node: number, target: number) => string | undefined;
}

/**
 * How long an earlier fault excuses the outcome of a fence race. A node that stalled or was slow to store its view may
 * fence later than the rules intend, and a failed device may recover in the middle of a race.
 */
const RACE_MS = 30_000;
/** The longest device delay that the race allows for. Many BMCs hold the power button this long after replying. */
const HELD_MS = 4_000;

export function createFencingInvariants(deps: FencingInvariantsDeps): FencingInvariants {
  const { config, host, mode, now, report, weakness } = deps;
  /** How often each target had lost power when its fence was requested. The next power loss ends the exemption. */
  const requested = new Map<number, number>();
  const fired = new Map<string, { readonly losses: number; readonly isJudged: boolean }>();
  const lastHit = new Map<
    number,
    { readonly by: number; readonly losses: number; readonly asked: boolean }
  >();
  const failedAt = new Map<number, Millis>();
  /** Whether a device is late within the race's limits. A custom `fence_delay` must account for the devices itself. */
  const isCommon = (node: number): boolean =>
    mode(node) === 'late' && deps.lateness(node) <= HELD_MS && config().fencing.fenceDelay === 'auto';
  const works = (node: number): boolean => {
    if (mode(node) !== 'ok' && !isCommon(node)) failedAt.set(node, now());
    return now() - (failedAt.get(node) ?? -Infinity) > RACE_MS;
  };
  /** Whether both devices work. Both are always checked, so that either failure is recorded. */
  const working = (one: number, other: number): boolean => [works(one), works(other)].every(Boolean);
  const isRequested = (id: number): boolean => requested.get(id) === host(id).losses;
  const steady = (id: number): boolean => now() - Math.max(host(id).lastStill, host(id).lastSlow) > RACE_MS;

  return {
    asked: (target) => void requested.set(target, host(target).losses),
    fired(by, target) {
      const asked = isRequested(target);
      fired.set(`${by}>${target}`, { losses: host(by).losses, isJudged: working(by, target) && !asked });
      if (asked || config().nodes.length < 3 || !host(by).hasDaemon) return;
      const reason = weakness(by, target);
      if (reason !== undefined) report('L2', `node ${by} is fencing node ${target} although ${reason}`);
    },
    landed(by, target) {
      const attempt = fired.get(`${by}>${target}`);
      const hit = lastHit.get(by);
      lastHit.set(target, { by, losses: host(target).losses + 1, asked: isRequested(target) });
      const { nodes, fencing } = config();
      const takesTurns = nodes.length > 2 || fencing.fenceDelay === 'auto' || fencing.fenceDelay > 0;
      if (!takesTurns || hit?.asked === true || attempt?.isJudged !== true || !working(by, target)) return;
      // The node was fenced by its target after sending its own power-off command, so both are off.
      const both = host(by).losses > attempt.losses && hit?.by === target && hit.losses === host(by).losses;
      if (both && !host(by).powered && steady(by) && steady(target))
        report('L2', `nodes ${by} and ${target} fenced each other, and both are off`);
    },
  };
}
