/** Checks now and then whether other nodes' fence devices answer, and how fast, to know of a broken one in time. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { DeviceFault } from '#src/cluster/ledger/device-records.ts';
import type { FenceDevice, NodeConfig } from '#src/config/model.ts';
import { checkDevice, type DeviceCheck } from '#src/fencing/agents/calls.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import { fenceDevices, type ListedDevice, sameDevice } from '#src/fencing/agents/device-list.ts';
import type { AgentPorts, KeptSessions } from '#src/fencing/drivers/driver.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import { CALLS_PER_SHOT, UNSEEN_OFF_MS } from '#src/fencing/race.ts';
import { type Cancel, type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Tried } from './tests-by-fence.ts';

export interface DeviceWatch {
  /** Checks all devices now, then every fence_check_interval. Call it again after a reload. */
  start(): void;
  /**
   * Checks the devices of a node that may have to be fenced soon, unless they just were. `ahead`: this node would do
   * it, so it logs in to them now, until the node is back.
   */
  checkNow(node: string, ahead: boolean): void;
  /**
   * Checks devices of a node that is back: those that failed may have died with it, and while it was being fenced they were
   * left out.
   */
  checkOpen(node: string): void;
  /** Takes the results of `picket fence --test` from here: they are as good as a check. */
  tried(node: string, tests: readonly Tried[]): void;
  /** Records that these devices reported the node off during a fence, although it was alive. */
  contradicted(node: NodeConfig, devices: readonly FenceDevice[], evidence: string): void;
  /** Devices that do not answer; undefined before all have been checked once. */
  faults(): readonly DeviceFault[] | undefined;
  /** Faults known by now, also before all devices have been checked. */
  knownFaults(): readonly DeviceFault[];
  /** Whether that device of that node (as device-list.ts calls it) has been checked since this daemon started. */
  looked(node: string, label: string): boolean;
  /** See DevicesRecord. */
  slowMs(): Millis;
  stop(): void;
}

export interface DeviceWatchDeps extends Pick<NodeContext, 'config' | 'emit'> {
  readonly self: NodeId;
  readonly catalog: AgentCatalog;
  readonly ports: AgentPorts;
  /** Whether the node is being fenced: a check would only take a session of its BMC away. */
  readonly beingFenced: (node: NodeId) => boolean;
  /** Name for one run of the node's daemon, as long as it is heard; undefined when it is not. */
  readonly alive: (node: NodeId) => string | undefined;
  /** Device faults that the daemon before this one told the cluster. */
  readonly told: () => readonly DeviceFault[];
  readonly changed: () => void;
}

const FRESH_MS = 10_000;
/** How long beyond a deadtime sessions are kept for a fence: it may have to wait for its turn. */
const KEPT_MS = 20_000;
const AT_ONCE = 8;

interface Due extends ListedDevice {
  readonly node: NodeConfig;
  readonly key: string;
}

type Look = DeviceCheck & { readonly saysOff?: true };

/** Longer than a healthy BMC takes to log in, answer, and end the session. */
const TURN_MS: Millis = 1_000;
const LAST_TURN = 15;
/** How far the rounds of a node stray, as a part of the interval. */
const STRAY = 0.1;
/** Primes that turn similar numbers into different ones. */
const [BY_NODE, BY_ROUND, OUT_OF] = [7_919, 104_729, 1_009];

export function createDeviceWatch(deps: DeviceWatchDeps): DeviceWatch {
  const { clock } = deps.ports;
  const failing = new Map<string, DeviceFault>();
  /** When each device's last check began, monotonic ms. */
  const checked = new Map<string, Millis>();
  const looked = new Set<string>();
  const kept = new Map<string, KeptSessions>();
  let slowest: Millis = 0;
  let timer: Cancel = () => {};
  /** Number of the latest start(). */
  let run = 0;
  let round = 0;
  let complete = false;

  function devicesOf(node: NodeConfig): readonly Due[] {
    if (node.id === deps.self) return [];
    return fenceDevices(node).map((listed) => ({ ...listed, node, key: `${node.name}/${listed.label}` }));
  }

  function named(name: string): readonly Due[] {
    const node = deps.config().nodes.find((one) => one.name === name);
    return node === undefined ? [] : devicesOf(node);
  }

  /**
   * Whether the device reads off again while the node is alive. Off is the proof on which services start elsewhere, and
   * some agents say it where they understand nothing (fence_virsh without virsh, SNMP 2 without such an outlet). A node
   * that is heard a deadtime later was on.
   */
  async function readsOffWhileAlive({ device, node }: Due, before: string): Promise<boolean> {
    await pause(clock, deps.config().heartbeat.deadtime);
    if (deps.alive(node.id) !== before || deps.beingFenced(node.id)) return false;
    const again = await checkDevice(deps.ports, device, node.name);
    return again.ok && again.power === 'off' && deps.alive(node.id) === before;
  }

  async function look(due: Due): Promise<Look> {
    const before = deps.alive(due.node.id);
    const result = await checkDevice(deps.ports, due.device, due.node.name);
    if (!result.ok || result.power !== 'off' || before === undefined) return result;
    if (!(await readsOffWhileAlive(due, before))) return result;
    const { name } = due.node;
    return {
      ok: false,
      saysOff: true,
      reason: `it says that ${name} is off, and ${name} is alive: a wrong outlet or guest, a supply without power, or an agent that does not understand its device`,
      ms: result.ms,
    };
  }

  async function check(due: Due): Promise<void> {
    const { key, device } = due;
    checked.set(key, clock.now());
    await deps.catalog.metadata(device.agent); // warms the catalogue for the failover
    conclude(due, await look(due));
  }

  /** The session of the check is the first that is kept. A device that fails is spared further logins. */
  async function getReady(due: Due, ahead: boolean): Promise<void> {
    const { key, device } = due;
    const sessions = ahead
      ? driverOf(device.agent).keepSessions?.(deps.ports, device, deps.config().heartbeat.deadtime + KEPT_MS)
      : undefined;
    if (sessions !== undefined) {
      kept.get(key)?.release();
      kept.set(key, sessions);
    }
    if (clock.now() - (checked.get(key) ?? -Infinity) >= FRESH_MS) await check(due);
    if (!failing.has(key)) await sessions?.open();
  }

  function conclude({ key, label, node }: Due, result: Look): void {
    looked.add(key);
    const before = failing.get(key);
    // An off from a doubted device is no answer, whether or not the node is heard: only an on ends the doubt.
    const isDoubted = before?.saysOff === true || (!result.ok && result.saysOff === true);
    if (result.ok && isDoubted && result.power === 'off') return;
    if (result.ok) {
      slowest = Math.max(slowest, result.ms);
      if (!failing.delete(key)) return;
      const message = `fence device ${label} of ${node.name} answers again`;
      deps.emit({ name: 'fence.device-ok', node: node.name, message });
      deps.changed();
      return;
    }
    if (before?.why === result.reason) return;
    const since = before?.since ?? clock.wall();
    const saysOff = isDoubted ? { saysOff: true as const } : {};
    failing.set(key, { node: node.name, device: label, since, why: result.reason, ...saysOff });
    const message = `fence device ${label} of ${node.name} does not work: ${result.reason}`;
    deps.emit({ name: 'fence.device-failed', node: node.name, message });
    deps.changed();
  }

  /** Checks devices one after the other: a BMC or a power switch allows few sessions, often one. */
  async function checkInTurn(devices: readonly Due[], mine: number): Promise<void> {
    for (const due of devices) {
      const wait = turnAt(deps.config().nodes, due.node.id, deps.self);
      if (wait > 0) await pause(clock, wait);
      if (mine !== run) return;
      if (!deps.beingFenced(due.node.id)) await check(due);
    }
  }

  /** Keeps the last daemon's doubts: while a node is silent or being fenced, they could not be found out again. */
  function doubtAsBefore(all: readonly Due[]): void {
    for (const { key, label, node } of all) {
      const isIt = (told: DeviceFault): boolean => told.node === node.name && told.device === label;
      const told = deps.told().find((fault) => fault.saysOff === true && isIt(fault));
      if (told !== undefined && !looked.has(key) && !failing.has(key)) failing.set(key, told);
    }
  }

  async function checkAll(mine: number): Promise<void> {
    const { nodes, fencing } = deps.config();
    const all = nodes.flatMap(devicesOf);
    const keys = new Set(all.map(({ key }) => key));
    for (const key of failing.keys()) if (!keys.has(key)) failing.delete(key);
    for (const key of looked) if (!keys.has(key)) looked.delete(key);
    doubtAsBefore(all);
    const queues = [...Map.groupBy(all, ({ device }) => device.name).values()];
    const worker = async (): Promise<void> => {
      for (let next = queues.shift(); next !== undefined; next = queues.shift())
        await checkInTurn(next, mine);
    };
    await Promise.all(Array.from({ length: Math.min(AT_ONCE, queues.length) }, worker));
    if (mine !== run) return;
    complete = true;
    deps.changed();
    const spread = roundSpread(nodes.length, deps.self, ++round, fencing.checkInterval);
    timer = clock.after(fencing.checkInterval + spread, () => void checkAll(mine));
  }

  return {
    start() {
      timer();
      void checkAll(++run);
    },
    checkNow(node, ahead) {
      for (const due of named(node)) void getReady(due, ahead);
    },
    checkOpen(node) {
      for (const { key } of named(node)) kept.get(key)?.release();
      // Before the first round is over, that one comes to them.
      const isLeftOut = (key: string): boolean => complete && !looked.has(key);
      for (const due of named(node)) if (failing.has(due.key) || isLeftOut(due.key)) void check(due);
    },
    tried(node, tests) {
      for (const due of named(node)) {
        const test = tests.find(({ device }) => device === due.label);
        if (test === undefined) continue;
        const { ok, why: reason, power, ms } = test;
        conclude(due, ok ? { ok, power, ms } : { ok, reason, ms });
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
    looked: (node, label) => looked.has(`${node}/${label}`),
    slowMs() {
      const shot = slowest * CALLS_PER_SHOT;
      return shot > UNSEEN_OFF_MS ? 1_000 * Math.ceil(shot / 1_000) : 0;
    },
    stop() {
      run += 1;
      timer();
      for (const sessions of kept.values()) sessions.release();
    },
  };
}

// * Times at which a node looks at fence devices, so that two nodes don't log in to the same BMC at the same instant: many
// allow few sessions. Nothing random is needed: it is enough that the nodes differ.

/** How long `self` waits before it asks the device of `target`; the node whose id follows the target's is first. */
export function turnAt(nodes: readonly { readonly id: NodeId }[], target: NodeId, self: NodeId): Millis {
  const ids = nodes.map(({ id }) => id).filter((id) => id !== target);
  const inTurn = [...ids.filter((id) => id > target), ...ids.filter((id) => id < target)];
  const turn = inTurn.indexOf(self);
  return Math.min(Math.max(turn, 0), LAST_TURN) * TURN_MS;
}

/** Addition to the interval after that round: two nodes that have come into step come out of it again. */
export function roundSpread(nodes: number, self: NodeId, round: number, interval: Millis): Millis {
  // With two nodes, each asks the other's device alone.
  if (nodes <= 2) return 0;
  return Math.round(interval * STRAY * (((self * BY_NODE + round * BY_ROUND) % OUT_OF) / OUT_OF));
}
