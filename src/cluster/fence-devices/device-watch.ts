/** Periodically checks whether other nodes' fence devices respond, and how quickly, to detect a broken one early. */
import { sameJson } from '#src/base/json.ts';
import { type Cancel, type Millis, pause } from '#src/base/ports.ts';
import { createSharedRuns, forEachLimited } from '#src/base/queue.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { DeviceFault, DeviceLatency } from '#src/cluster/ledger/device-records.ts';
import type { FenceDevice, NodeConfig } from '#src/config/model.ts';
import { checkDevice, type DeviceCheck, pingDevice } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import {
  deviceMethods,
  fenceDevices,
  type ListedDevice,
  sameDevice,
  sharesBmc,
} from '#src/fencing/agents/device-list.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import type { AgentPorts, KeptSessions } from '#src/fencing/drivers/driver.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import { ASSUMED_OFF_MS, CALLS_PER_POWER_OFF } from '#src/fencing/race.ts';
import type { NodeId } from '#src/membership/types.ts';
import { createLatencies } from './latencies.ts';
import type { Tried } from './tests-by-fence.ts';

export interface DeviceWatch {
  /** Checks all devices now, and then every fence_check_interval. Must be called again after a reload. */
  start(): void;
  /**
   * Checks the devices of a node that may need fencing soon, unless they were just checked. `ahead` means that this
   * node would do the fencing. It then logs in to the devices now and keeps the sessions until the node is back.
   */
  checkNow(node: string, ahead: boolean): void;
  /** Connects to the node's first working device without a login, in case `logIn` follows. */
  connect(node: string): void;
  /** Opens sessions with the node's first working device as `checkNow` does, but reads nothing. */
  logIn(node: string): Promise<void>;
  /**
   * Checks all devices that were not just checked, and waits at most `limit` for the results. Returns the devices that
   * have not responded for half of that time or longer.
   */
  refresh(limit: Millis): Promise<readonly Pick<DeviceFault, 'node' | 'device'>[]>;
  /**
   * Rechecks the devices of a node that has returned. Failed devices may have gone down with the node, and checks were
   * skipped while it was being fenced.
   */
  checkOpen(node: string): void;
  /** Records the local results of `picket fence --test`, which are equivalent to a check. */
  tried(node: string, tests: readonly Tried[]): void;
  /** Records that these devices reported the node off during a fence, although it was alive. */
  contradicted(node: NodeConfig, devices: readonly FenceDevice[], evidence: string): void;
  /** The faulty devices; undefined until all have been checked once. */
  faults(): readonly DeviceFault[] | undefined;
  /** The faults found so far, even if not all devices have been checked. */
  knownFaults(): readonly DeviceFault[];
  /** Whether the node's device (by its label in device-list.ts) has been checked since this daemon started. */
  wasChecked(node: string, label: string): boolean;
  /** See DevicesRecord. */
  slowMs(): Millis;
  latencies(): readonly DeviceLatency[];
  stop(): void;
}

export interface DeviceWatchDeps extends Pick<NodeContext, 'config' | 'emit' | 'self'> {
  readonly catalog: AgentCatalog;
  readonly ports: AgentPorts;
  /** Whether the node is being fenced, in which case a check would only use up a BMC session. */
  readonly beingFenced: (node: NodeId) => boolean;
  /** Identifies the current run of the node's daemon while its heartbeats arrive; otherwise undefined. */
  readonly alive: (node: NodeId) => string | undefined;
  /** Device faults that the previous daemon reported to the cluster. */
  readonly recordedFaults: () => readonly DeviceFault[];
  readonly changed: () => void;
}

const FRESH_MS = 10_000;
/** How long beyond the deadtime sessions are kept open, to allow for a fence delay. */
const KEPT_MS = 20_000;
const MAX_CONCURRENT = 8;
/** BMCs log every login, so the periodic checks of all nodes together log in to a working BMC only this often. */
const LOGIN_EVERY: Millis = 8 * 60_000;

interface Due extends ListedDevice {
  readonly node: NodeConfig;
  readonly key: string;
}

type CheckResult = DeviceCheck & { readonly saysOff?: true };

/** Longer than a healthy BMC takes to log in, respond, and close the session. */
const TURN_MS: Millis = 1_000;
const LAST_TURN = 15;
/** Maximum jitter of a node's rounds, as a fraction of the interval. */
const JITTER = 0.1;
/** Primes that turn consecutive node IDs and round numbers into well-spread jitter values. */
const [BY_NODE, BY_ROUND, OUT_OF] = [7_919, 104_729, 1_009];

export function createDeviceWatch(deps: DeviceWatchDeps): DeviceWatch {
  const { clock } = deps.ports;
  const failing = new Map<string, DeviceFault>();
  /** When each device's last check started, in monotonic ms. */
  const checked = new Map<string, Millis>();
  const running = new Map<string, Promise<void>>();
  const concluded = new Set<string>();
  const kept = new Map<string, KeptSessions>();
  const shareOpening = createSharedRuns<void>();
  /** When the periodic check of each device has to log in again. Until then, it only pings the device. */
  const loginAt = new Map<string, Millis>();
  const latencies = createLatencies();
  let slowest: Millis = 0;
  let timer: Cancel = () => {};
  /** Counts the calls of start() and stop(), so that the checks of an earlier start() can be abandoned. */
  let run = 0;
  let round = 0;
  let complete = false;

  function devicesOf(node: NodeConfig): readonly Due[] {
    if (node.id === deps.self) return [];
    return fenceDevices(node).map((listed) => ({ ...listed, node, key: `${node.name}/${listed.label}` }));
  }

  function named(name: string): readonly Due[] {
    return deps.config().nodes.flatMap((node) => (node.name === name ? devicesOf(node) : []));
  }

  /**
   * Whether the device reports "off" a second time while the node is alive. This matters because "off" allows services
   * to start elsewhere, and some agents report it when they cannot read the device (fence_virsh without virsh, SNMP 2
   * with an unknown outlet). If the node still sends heartbeats one deadtime later, the first reading was wrong.
   */
  async function readsOffWhileAlive({ device, node }: Due, before: string): Promise<boolean> {
    await pause(clock, deps.config().heartbeat.deadtime);
    if (deps.alive(node.id) !== before || deps.beingFenced(node.id)) return false;
    const again = await checkDevice(deps.ports, device, node.name);
    return again.ok && again.power === 'off' && deps.alive(node.id) === before;
  }

  async function probe(due: Due): Promise<CheckResult> {
    const before = deps.alive(due.node.id);
    const result = await checkDevice(deps.ports, due.device, due.node.name);
    if (!result.ok || result.power !== 'off' || before === undefined) return result;
    if (!(await readsOffWhileAlive(due, before))) return result;
    const { name } = due.node;
    return {
      ok: false,
      saysOff: true,
      reason: `it reports that ${name} is off, but ${name} is alive. Possible causes are a wrong outlet or guest, an unpowered supply, or an agent that does not support the device`,
      ms: result.ms,
    };
  }

  function check(due: Due): Promise<void> {
    const done = runCheck(due).finally(() => {
      if (running.get(due.key) === done) running.delete(due.key);
    });
    running.set(due.key, done);
    return done;
  }

  function ageOf(key: string): Millis {
    return clock.now() - (checked.get(key) ?? -Infinity);
  }

  async function runCheck(due: Due): Promise<void> {
    const { key, device } = due;
    checked.set(key, clock.now());
    loginAt.set(key, clock.now() + loginInterval(due));
    await deps.catalog.metadata(device.agent); // Warms the catalog for the failover.
    const result = await probe(due);
    // A reload checks the new settings, and a late result for the previous ones must not replace that result.
    const isCurrent = named(due.node.name).some((now) => now.key === key && sameJson(device, now.device));
    if (!isCurrent && result.saysOff !== true) return;
    const isChanged = result.ok && isFirst(due) && latencies.measured(due.node.id, result);
    conclude(due, result);
    if (isChanged) deps.changed();
  }

  function isFirst({ node, device }: Due): boolean {
    return deviceMethods(node)[0]?.devices[0] === device;
  }

  /** The first interval differs between the nodes, so that their logins alternate. */
  function loginInterval({ key, node, device }: Due): Millis {
    const { nodes } = deps.config();
    const turns = loginAt.has(key) ? nodes.length - 1 : 1 + turnAt(nodes, node.id, deps.self) / TURN_MS;
    const protocols = 1 + fenceDevices(node).filter((other) => sharesBmc(other.device, device)).length;
    return turns * protocols * LOGIN_EVERY;
  }

  /** Only a reading of on clears a fault or an outage, so a ping is enough only for a device that has neither. */
  async function checkPeriodically(due: Due): Promise<void> {
    const { key, device, node } = due;
    const mayPing =
      driverOf(device.agent).ping !== undefined &&
      clock.now() < (loginAt.get(key) ?? -Infinity) &&
      !failing.has(key) &&
      outagesOf(clock, device, node.name).trust(true) === 'trusted';
    if (!mayPing || !(await pingDevice(deps.ports, device, node.name))) await check(due);
  }

  /**
   * Checks a device and, with `ahead`, opens sessions for a fence. The session of the check is kept as the first of
   * them. No further logins are attempted on a failing device.
   */
  async function getReady(due: Due, ahead: boolean): Promise<void> {
    const { key } = due;
    const sessions = ahead ? keepSessions(due) : undefined;
    // The result decides with which method a fence begins (method-order.ts), so it must not predate the failure.
    const hasChoice = ahead && deviceMethods(due.node).length > 1;
    if (ageOf(key) >= (hasChoice ? deps.config().heartbeat.keepalive : FRESH_MS)) await check(due);
    // Each DRBD resource that loses the peer causes a call.
    if (sessions !== undefined && !failing.has(key))
      await shareOpening(key, async () => kept.get(key)?.open());
  }

  function keepSessions({ key, device }: Due): KeptSessions | undefined {
    const duration = deps.config().heartbeat.deadtime + KEPT_MS;
    const sessions = driverOf(device.agent).keepSessions?.(deps.ports, device, duration);
    if (sessions !== undefined) {
      kept.get(key)?.release();
      kept.set(key, sessions);
    }
    return sessions;
  }

  function conclude({ key, label, node }: Due, result: CheckResult): void {
    concluded.add(key);
    const before = failing.get(key);
    // "Off" from a distrusted device is ignored, whether or not the node is alive. Only "on" restores trust.
    const isDoubted = before?.saysOff === true || (!result.ok && result.saysOff === true);
    if (result.ok && isDoubted && result.power === 'off') return;
    if (result.ok) {
      slowest = Math.max(slowest, result.ms);
      if (!failing.delete(key)) return;
      const message = `fence device ${label} of ${node.name} is working again`;
      deps.emit({ name: 'fence.device-ok', node: node.name, message });
      deps.changed();
      return;
    }
    const notPassword = result.notPassword && { notPassword: result.notPassword };
    if (before?.why === result.reason) return;
    const since = before?.since ?? clock.wall();
    const fault = { node: node.name, device: label, since, why: result.reason };
    failing.set(key, { ...fault, ...(isDoubted && { saysOff: true }), ...notPassword });
    const message = `fence device ${label} of ${node.name} is not working: ${result.reason}`;
    deps.emit({ name: 'fence.device-failed', node: node.name, message });
    deps.changed();
  }

  /** Checks devices sequentially, because a BMC or power switch allows few sessions, often only one. */
  async function checkInTurn(devices: readonly Due[], runId: number): Promise<void> {
    for (const due of devices) {
      const wait = turnAt(deps.config().nodes, due.node.id, deps.self);
      if (wait > 0) await pause(clock, wait);
      if (runId !== run) return;
      if (!deps.beingFenced(due.node.id)) await checkPeriodically(due);
    }
  }

  async function refreshInTurn(devices: readonly Due[], over: AbortSignal): Promise<void> {
    for (const due of devices) {
      const isDue = (): boolean =>
        !running.has(due.key) && ageOf(due.key) >= FRESH_MS && !deps.beingFenced(due.node.id);
      if (isDue()) await pause(clock, turnAt(deps.config().nodes, due.node.id, deps.self), over);
      if (over.aborted) return;
      await (isDue() ? check(due) : running.get(due.key));
    }
  }

  /**
   * Keeps distrusting the devices that the previous daemon found to report "off" wrongly. That fault cannot be detected
   * again while the node is down or being fenced.
   */
  function inheritDoubts(all: readonly Due[]): void {
    for (const { key, label, node } of all) {
      const isIt = (previous: DeviceFault): boolean =>
        previous.node === node.name && previous.device === label;
      const previous = deps.recordedFaults().find((fault) => fault.saysOff === true && isIt(fault));
      if (previous !== undefined && !concluded.has(key) && !failing.has(key)) failing.set(key, previous);
    }
  }

  async function checkAll(runId: number): Promise<void> {
    const { nodes, fencing } = deps.config();
    const all = nodes.flatMap(devicesOf);
    const keys = new Set(all.map(({ key }) => key));
    for (const key of failing.keys()) if (!keys.has(key)) failing.delete(key);
    for (const key of concluded) if (!keys.has(key)) concluded.delete(key);
    inheritDoubts(all);
    const queues = [...Map.groupBy(all, ({ device }) => device.name).values()];
    await forEachLimited(queues, MAX_CONCURRENT, (queue) => checkInTurn(queue, runId));
    if (runId !== run) return;
    complete = true;
    deps.changed();
    const spread = roundSpread(nodes.length, deps.self, ++round, fencing.checkInterval);
    timer = clock.after(fencing.checkInterval + spread, () => void checkAll(runId));
  }

  return {
    start() {
      timer();
      loginAt.clear();
      void checkAll(++run);
    },
    checkNow(node, ahead) {
      for (const due of named(node)) void getReady(due, ahead);
    },
    connect(node) {
      const due = named(node).find(({ key }) => !failing.has(key));
      if (due !== undefined) driverOf(due.device.agent).connectAhead?.(deps.ports, due.device);
    },
    async logIn(node) {
      const due = named(node).find(({ key }) => !failing.has(key));
      if (due !== undefined) await keepSessions(due)?.open();
    },
    async refresh(limit) {
      const all = deps.config().nodes.flatMap(devicesOf);
      const over = new AbortController();
      const queues = [...Map.groupBy(all, ({ device }) => device.name).values()];
      const done = Promise.all(queues.map((queue) => refreshInTurn(queue, over.signal)));
      await Promise.race([done, pause(clock, limit, over.signal)]);
      over.abort();
      return all
        .filter(({ key }) => running.has(key) && ageOf(key) >= limit / 2 && !failing.has(key))
        .map(({ node, label }) => ({ node: node.name, device: label }));
    },
    checkOpen(node) {
      for (const { key } of named(node)) kept.get(key)?.release();
      // The first round checks these devices anyway if it has not finished yet.
      const isLeftOut = (key: string): boolean => complete && !concluded.has(key);
      for (const due of named(node)) if (failing.has(due.key) || isLeftOut(due.key)) void check(due);
    },
    tried(node, tests) {
      for (const due of named(node)) {
        const test = tests.find(({ device }) => device === due.label);
        if (test === undefined) continue;
        const { ok, why: reason, power, ms, notPassword } = test;
        conclude(due, ok ? { ok, power, ms } : { ok, reason, ms, ...(notPassword && { notPassword }) });
      }
    },
    contradicted(node, devices, evidence) {
      const { name } = node;
      const reason =
        `it reports that ${name} is off, but ${name} is alive: ${evidence}. ` +
        'The device may have restarted or may control another machine, and is not trusted until it reports on. ' +
        `If you have verified that ${name} is off and that something else uses its address, run \`picket confirm-down ${name} --although-power-is-on\``;
      for (const due of devicesOf(node))
        if (devices.some((device) => sameDevice(device, due.device)))
          conclude(due, { ok: false, saysOff: true, reason, ms: 0 });
    },
    faults: () => (complete ? [...failing.values()] : undefined),
    knownFaults: () => [...failing.values()],
    wasChecked: (node, label) => concluded.has(`${node}/${label}`),
    latencies: latencies.all,
    slowMs() {
      const fenceMs = slowest * CALLS_PER_POWER_OFF;
      return fenceMs > ASSUMED_OFF_MS ? 1_000 * Math.ceil(fenceMs / 1_000) : 0;
    },
    stop() {
      run += 1;
      timer();
      for (const sessions of kept.values()) sessions.release();
    },
  };
}

// The checks are staggered so that two nodes do not log in to the same BMC at the same moment, because many BMCs allow
// few sessions. No randomness is needed as long as the nodes' schedules differ.

/** How long `self` waits before it checks a device of `target`. The node whose ID follows the target's checks first. */
export function turnAt(nodes: readonly { readonly id: NodeId }[], target: NodeId, self: NodeId): Millis {
  const ids = nodes.map(({ id }) => id).filter((id) => id !== target);
  const inTurn = [...ids.filter((id) => id > target), ...ids.filter((id) => id < target)];
  const turn = inTurn.indexOf(self);
  return Math.min(Math.max(turn, 0), LAST_TURN) * TURN_MS;
}

/** Jitter added to the interval after that round, so that two nodes whose checks coincide drift apart again. */
export function roundSpread(nodes: number, self: NodeId, round: number, interval: Millis): Millis {
  // With two nodes, each device is checked by only one of them.
  if (nodes <= 2) return 0;
  return Math.round(interval * JITTER * (((self * BY_NODE + round * BY_ROUND) % OUT_OF) / OUT_OF));
}
