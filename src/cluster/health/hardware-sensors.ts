/**
 * Polls the sensors of other nodes through their fence devices. Only the node that would fence a peer reads its
 * sensors, so the same daemon that holds the session on a BMC can give it up before a fence. For that reason the
 * sessions belong to the core, and reporting/hardware only evaluates the faults.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type GuardDeps, unguarded } from '#src/cluster/base/guard.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts, SensorFault, SensorReader } from '#src/fencing/drivers/driver.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface SensorWatchDeps extends GuardDeps, Pick<NodeContext, 'config'> {
  readonly self: NodeId;
  readonly ports: AgentPorts;
  /** Whether this node would fence that member. Undefined while there is no view. */
  readonly wouldFence: (node: NodeId) => boolean | undefined;
  /** Whether the node is up and its device (by label) passes the periodic check. */
  readonly mayRead: (node: NodeConfig, label: string) => boolean;
  /** Checks the node's fence devices now, instead of at the next periodic check. */
  readonly checkDevices: (node: NodeConfig) => void;
  /** Replaces the readers of the fence drivers. */
  readonly openReader?: typeof openReader;
}

export interface SensorWatch {
  /** Must be called again after a reload. */
  start(): void;
  /** Must be called when a peer's state, the view or the ledger has changed. */
  follow(): void;
  stop(): void;
}

/** Shorter than the inactivity timeout of BMC sessions, which is 30 to 60 s. */
const INTERVAL_MS: Millis = 25_000;
/** The delay before a change is confirmed, or an inconclusive reading is repeated. */
const RECHECK_MS: Millis = 5_000;
/** Faults are withdrawn if the sensors have been unreadable for this long. */
const STALE_MS: Millis = 10 * 60_000;

interface Poller {
  readonly follow: () => void;
  readonly stop: () => void;
}

/** `found` receives the confirmed faults of a node, or undefined when they are no longer known. */
export function createSensorWatch(
  deps: SensorWatchDeps,
  found: (node: NodeId, faults: readonly SensorFault[] | undefined) => void,
): SensorWatch {
  const { clock } = deps.ports;
  const { guard = unguarded } = deps;
  /** By node and fence configuration, so that an unrelated reload interrupts nothing. */
  const pollers = new Map<string, Poller>();

  function poll(node: NodeConfig, label: string, reader: SensorReader): Poller {
    let shown: readonly SensorFault[] = [];
    let previous: readonly SensorFault[] = [];
    let readAt = clock.now();
    let wasReadable = false;
    const loop = createLoop(
      clock,
      guard(round, () => INTERVAL_MS),
      INTERVAL_MS,
    );
    loop.start();
    const isAllowed = (): boolean => deps.wouldFence(node.id) === true && deps.mayRead(node, label);

    function forget(): void {
      [shown, previous] = [[], []];
      found(node.id, undefined);
    }

    async function round(): Promise<Millis> {
      const reading = isAllowed() ? await reader.read() : undefined;
      if (loop.stopped.aborted) return INTERVAL_MS;
      // The open session reveals a dead BMC early, without additional logins. Only the device check reports a fault.
      if (wasReadable && reading === undefined && isAllowed()) deps.checkDevices(node);
      wasReadable = reading !== undefined;
      if (reading !== undefined) {
        shown = confirmed(shown, previous, reading);
        [previous, readAt] = [reading, clock.now()];
        found(node.id, shown);
      } else if (clock.now() - readAt >= STALE_MS) forget();
      const isSettled = reading?.length === shown.length && reading.every((one) => includes(shown, one));
      return isSettled ? INTERVAL_MS : RECHECK_MS;
    }

    return {
      follow() {
        if (!isAllowed()) reader.close();
        if (deps.wouldFence(node.id) === false) forget();
      },
      stop() {
        loop.stop();
        reader.close();
        forget();
      },
    };
  }

  function keepOnly(keys: Pick<ReadonlySet<string>, 'has'>): void {
    for (const [key, poller] of pollers) if (!keys.has(key) && pollers.delete(key)) poller.stop();
  }

  return {
    start() {
      const peers = deps.config().nodes.filter(({ id }) => id !== deps.self);
      const wanted = new Map(peers.map((node) => [JSON.stringify([node.id, node.fence]), node]));
      keepOnly(wanted);
      for (const [key, node] of wanted) {
        const opened = pollers.has(key) ? undefined : (deps.openReader ?? openReader)(deps.ports, node);
        if (opened !== undefined) pollers.set(key, poll(node, opened.label, opened.reader));
      }
    },
    follow() {
      for (const poller of pollers.values()) poller.follow();
    },
    stop: () => keepOnly(new Set()),
  };
}

/** Uses the first fence device of the node whose driver can read sensors. */
function openReader(
  ports: AgentPorts,
  node: NodeConfig,
): { label: string; reader: SensorReader } | undefined {
  for (const { label, device } of fenceDevices(node)) {
    const reader = driverOf(device.agent).sensors?.(ports, device);
    if (reader !== undefined) return { label, reader };
  }
  return undefined;
}

/** A fault appears or clears only when two consecutive readings agree, because BMCs return sporadic wrong readings. */
function confirmed(
  shown: readonly SensorFault[],
  previous: readonly SensorFault[],
  reading: readonly SensorFault[],
): readonly SensorFault[] {
  return [
    ...shown.filter((one) => includes(reading, one) || includes(previous, one)),
    ...reading.filter((one) => includes(previous, one) && !includes(shown, one)),
  ];
}

function includes(faults: readonly SensorFault[], { name, problem }: SensorFault): boolean {
  return faults.some((one) => one.name === name && one.problem === problem);
}
