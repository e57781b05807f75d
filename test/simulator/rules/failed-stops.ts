/** Judges the fences for `on_stop_failure="fence"` (S7) by what happened in the simulated world. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { TestDrbd } from '#test/simulator/drbd.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';

export interface FailedStops {
  failed(service: string, node: number): void;
  /** A start of the service has begun, so it is no longer in the failed state. */
  began(service: string): void;
  /** Call this several times per second. */
  sample(): void;
  /** When a failed stop was last a reason to drain and fence the node. */
  lastReason(node: number): Millis;
  /** Reports a fence that has no other reason, if it has been harmful at all times after `since`. */
  judge(node: number, since: Millis): void;
}

export interface FailedStopsDeps {
  readonly config: ClusterConfig;
  readonly now: () => Millis;
  readonly isPowered: (node: number) => boolean;
  readonly invariants: Pick<Invariants, 'where' | 'report'>;
  readonly drbd: Pick<TestDrbd, 'devices'>;
}

export function createFailedStops({
  config,
  now,
  isPowered,
  invariants,
  drbd,
}: FailedStopsDeps): FailedStops {
  const fencing = config.services.filter(({ onStopFailure }) => onStopFailure === 'fence');
  const failures = new Map(config.nodes.map(({ id }) => [id, new Set<string>()]));
  const lastReason = new Map<number, Millis>();
  const lastDrained = new Map<number, Millis>();
  const lastReplicated = new Map<number, Millis>();

  function isStuck({ id }: ServiceConfig, node: number): boolean {
    if (failures.get(node)?.has(id) === true) return true;
    return config.services.some(
      (one) => one.dependMode === 'hard' && one.depend.includes(id) && isStuck(one, node),
    );
  }

  function runsHealthyService(node: number): boolean {
    return config.services.some(
      (one) => one.only === undefined && invariants.where(one.id).includes(node) && !isStuck(one, node),
    );
  }

  function hasOnlyCopy(node: number): boolean {
    return drbd.devices.some((device) => {
      const current = device.sides.filter(({ disk }) => disk === 'UpToDate');
      return current.length === 1 && current[0] === device.sides[node - 1];
    });
  }

  function sample(): void {
    if (fencing.length === 0) return;
    for (const [node, failed] of failures) {
      if (!isPowered(node)) failed.clear();
      if (fencing.some(({ id }) => failed.has(id))) lastReason.set(node, now());
      if (!runsHealthyService(node)) lastDrained.set(node, now());
      if (!hasOnlyCopy(node)) lastReplicated.set(node, now());
    }
  }

  return {
    sample,
    failed(service, node) {
      failures.get(node)?.add(service);
      sample();
    },
    began(service) {
      for (const failed of failures.values()) failed.delete(service);
    },
    lastReason: (node) => lastReason.get(node) ?? -Infinity,
    judge(node, since) {
      sample();
      const fence = `node ${node} is being fenced for a failed stop`;
      if ((lastDrained.get(node) ?? -Infinity) < since)
        invariants.report('S7', `${fence} although it runs a healthy service`);
      if ((lastReplicated.get(node) ?? -Infinity) < since)
        invariants.report('S7', `${fence} although it has the only current copy of a disk`);
    },
  };
}
