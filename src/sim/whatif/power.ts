/**
 * Simulates host power and the fence devices in cluster.xml. A BMC loses power with its host. A host with several
 * outlets is off only when all of them are off.
 */
import type { Millis } from '#src/base/ports.ts';
import { idleAgent, programOf } from '#src/config/fencing/idle-agents.ts';
import { PDUS, powerSource } from '#src/config/fencing/power-sources.ts';
import { leavesRunning } from '#src/config/fencing/storage-agents.ts';
import type { ClusterConfig, FenceDevice, FenceMethod, NodeConfig } from '#src/config/model.ts';
import { canReadTimer } from '#src/fencing/agents/device-list.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { isBuiltIn } from '#src/fencing/drivers/select.ts';
import type { ReadTimer } from '#src/sim/bmc-timer.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { Program, Run } from '#src/sim/processes.ts';

/**
 * `switched`: a fence device can power the host on again. `unplugged`: the BMC has no power either. `away`: the host
 * stays off until an operator powers it on.
 */
export type Off = 'switched' | 'unplugged' | 'away';

export interface Power {
  /** Halts the host. It still has power, so its fence devices report it as on. */
  crash(host: SimHost): void;
  off(host: SimHost, how: Off): void;
  on(host: SimHost): void;
  /** Makes a device work or fail. */
  setDevice(device: string, works: boolean): void;
  /** Makes all devices work or fail for this node only. */
  setFence(node: number, works: boolean): void;
  /** The fence agent program on that host. */
  program(by: number): Program;
  timerReader(by: number): ReadTimer;
}

export interface PowerParts {
  /** The nodes with their simulated fence methods. */
  readonly nodes: readonly NodeConfig[];
  readonly host: (id: number) => SimHost;
  readonly now: () => Millis;
  /** Whether a host can currently reach that address. */
  readonly reaches: (by: number, address: string) => boolean;
}

const STATUS_MS: Millis = 700;
/** A built-in driver starts no process, and has logged in by the time a node is lost. */
const BUILT_IN_STATUS_MS: Millis = 50;
const BUILT_IN_TIMEOUT_MS: Millis = 2_000;
const SWITCH_MS: Millis = 3_000;
/** The agent's timeout for a device that does not respond. */
const TIMEOUT_MS: Millis = 20_000;
const SECOND: Millis = 1_000;

/** The attributes of a simulated device. Other attributes are dropped because they may contain passwords. */
const DEVICE = 'played_device';
const NODE = 'played_node';
const ADDRESS = 'played_address';
const SORT = 'played_sort';
const BUILT_IN = 'played_built_in';
const TIMER = 'played_timer';
const PORT = 'port';
const ADDRESSES = ['ip', 'ipaddr', 'hostname', 'address'];

/** `inside` is a BMC, `outlet` is a PDU's power feed, and `idle` is an agent that controls no power. */
type Sort = 'inside' | 'outlet' | 'switch' | 'idle';

/** The names of the configured fence agents, which each host must provide as programs. */
export function fenceAgents({ nodes }: ClusterConfig): readonly string[] {
  return [...new Set(nodes.flatMap(({ fence }) => fence.flatMap(({ devices }) => devices.map(agentOf))))];
}

/** Returns the simulated versions of the node's fence methods. */
export function simulatedMethods(node: NodeConfig): readonly FenceMethod[] {
  return node.fence.map((method) => {
    const feeds = new Set(
      method.devices.map(({ name, attributes }) => `${name} ${attributes['port'] ?? ''}`),
    );
    return {
      ...method,
      devices: method.devices.map((device) => simulatedDevice(device, node.id, feeds.size > 1)),
    };
  });
}

function simulatedDevice(device: FenceDevice, node: number, isOneOfSeveral: boolean): FenceDevice {
  const { name, agent, attributes } = device;
  const address = ADDRESSES.map((key) => attributes[key]).find((value) => value !== undefined) ?? '';
  const sort: Sort =
    idleAgent(agent) !== undefined
      ? 'idle'
      : powerSource(device) === 'host'
        ? 'inside'
        : isOneOfSeveral || isPdu(agent)
          ? 'outlet'
          : 'switch';
  const port = attributes[PORT] ?? attributes['plug'] ?? '';
  const given = { [DEVICE]: name, [NODE]: String(node), [ADDRESS]: address, [SORT]: sort, [PORT]: port };
  const delay = attributes['delay'];
  const hasTimer = canReadTimer({ fence: [{ name, devices: [device] }] });
  return {
    ...device,
    agent: agentOf(device),
    attributes: {
      ...given,
      ...(isBuiltIn(agent) && { [BUILT_IN]: '1' }),
      ...(hasTimer && { [TIMER]: '1' }),
      ...(delay !== undefined && { delay }),
    },
  };
}

/** Adding a path makes even a built-in agent run as an external program. No real agent is in this directory. */
const BUILT_IN_PATH = '/simulated-built-in/';

function agentOf({ agent }: Pick<FenceDevice, 'agent'>): string {
  return isBuiltIn(agent) ? `${BUILT_IN_PATH}${agent}` : agent;
}

/** Restores the names from cluster.xml in a message from a simulated daemon. */
export function withAgentNames(message: string): string {
  return message.replaceAll(BUILT_IN_PATH, '');
}

export function createPower({ nodes, host, now, reaches }: PowerParts): Power {
  const broken = new Set<string>();
  const unfenced = new Set<number>();
  const unplugged = new Set<number>();
  const away = new Set<number>();
  /** Hosts that are powered on but halted, with the time of the crash and their BMC timer at that time. */
  const crashed = new Map<number, { readonly at: Millis; readonly timer: BmcTimer | undefined }>();
  /** Outlets that are off, identified by device and port. */
  const offOutlets = new Set<string>();
  const outlets = new Map(nodes.map((node) => [node.id, outletsOf(node)]));

  function cut(target: SimHost): void {
    crashed.delete(target.id);
    target.powerOff();
  }

  function switchOff(target: SimHost, sort: Sort, outlet: string): void {
    if (sort === 'outlet') {
      offOutlets.add(outlet);
      if ([...(outlets.get(target.id) ?? [])].some((other) => !offOutlets.has(other))) return;
    }
    cut(target);
  }

  function switchOn(target: SimHost, sort: Sort, outlet: string): void {
    const wasOff = [...(outlets.get(target.id) ?? [])].every((other) => offOutlets.has(other));
    if (sort === 'outlet') {
      offOutlets.delete(outlet);
      if (!wasOff) return;
    }
    if (!unplugged.has(target.id) && !away.has(target.id)) target.powerOn();
  }

  function isOn(target: SimHost, sort: Sort, outlet: string): boolean {
    return sort === 'outlet' ? !offOutlets.has(outlet) : target.powered || crashed.has(target.id);
  }

  function isSilent(by: number, given: ReadonlyMap<string, string>): boolean {
    const node = Number(given.get(NODE));
    return (
      broken.has(given.get(DEVICE) ?? '') ||
      unfenced.has(node) ||
      (given.get(SORT) === 'inside' && unplugged.has(node)) ||
      !reaches(by, given.get(ADDRESS) ?? '')
    );
  }

  function timerOf(node: number): BmcTimer | undefined {
    const { at = 0, timer } = crashed.get(node) ?? {};
    if (timer === undefined) return host(node).bmcWatchdog.timer();
    return { ...timer, remainingMs: Math.max(0, timer.remainingMs - Math.floor((now() - at) / 100) * 100) };
  }

  function act(run: Run, given: ReadonlyMap<string, string>, by: number): void {
    const action = given.get('action') ?? '';
    const device = given.get(DEVICE) ?? '';
    const sort = (given.get(SORT) ?? 'switch') as Sort;
    const target = host(Number(given.get(NODE)));
    const outlet = outletOf(device, given.get(PORT));
    const [statusMs, timeoutMs] = given.has(BUILT_IN)
      ? [BUILT_IN_STATUS_MS, BUILT_IN_TIMEOUT_MS]
      : [STATUS_MS, TIMEOUT_MS];
    // A BMC needs no time to power off a host that is already off.
    const switchMs = action === 'off' && !isOn(target, sort, outlet) ? statusMs : SWITCH_MS;
    const isQuery = action === 'status' || action === 'monitor';
    const delay = action === 'on' ? 0 : (Number.parseFloat(given.get('delay') ?? '0') || 0) * SECOND;
    if (sort === 'idle')
      run.after(STATUS_MS, () => run.exit(1, '', 'this agent does not power anything off\n'));
    else if (isSilent(by, given)) run.after(timeoutMs, () => run.exit(1, '', 'Connection timed out\n'));
    else if (isQuery) run.after(statusMs, () => reportStatus(run, isOn(target, sort, outlet)));
    else
      run.after(switchMs + delay, () => {
        if (action !== 'on') switchOff(target, sort, outlet);
        if (action !== 'off') switchOn(target, sort, outlet);
        run.exit(0);
      });
  }

  return {
    crash(target) {
      if (!target.powered) return;
      const timer = target.bmcWatchdog.timer();
      target.powerOff();
      crashed.set(target.id, { at: now(), timer });
    },
    off(target, how) {
      cut(target);
      if (how === 'unplugged') unplugged.add(target.id);
      if (how === 'away') away.add(target.id);
    },
    on(target) {
      unplugged.delete(target.id);
      away.delete(target.id);
      if (crashed.delete(target.id) || !target.powered) {
        for (const outlet of outlets.get(target.id) ?? []) offOutlets.delete(outlet);
        target.powerOn();
      }
    },
    setDevice(device, works) {
      if (works) broken.delete(device);
      else broken.add(device);
    },
    setFence(node, works) {
      if (works) unfenced.delete(node);
      else unfenced.add(node);
    },
    timerReader: (by) => (node, answer) => {
      const devices = nodes.find(({ id }) => id === node)?.fence.flatMap((method) => method.devices);
      const given = new Map(
        Object.entries(devices?.find(({ attributes }) => TIMER in attributes)?.attributes ?? {}),
      );
      answer(given.has(TIMER) && !isSilent(by, given) ? timerOf(node) : undefined);
    },
    program: (by) => (run) => {
      const lines = (run.command.input ?? '').split('\n').map((line) => {
        const [key = '', ...value] = line.split('=');
        return [key, value.join('=')] as const;
      });
      const given = new Map(lines);
      if (given.get('action') === 'metadata') return run.exit(0, metadata(run.command.file));
      act(run, given, by);
    },
  };
}

function reportStatus(run: Run, on: boolean): void {
  run.exit(on ? 0 : 2, `Status: ${on ? 'ON' : 'OFF'}\n`);
}

function outletsOf({ fence }: NodeConfig): ReadonlySet<string> {
  const devices = fence.flatMap((method) => method.devices);
  const feeds = devices.filter(({ attributes }) => attributes[SORT] === 'outlet');
  return new Set(feeds.map(({ name, attributes }) => outletOf(name, attributes[PORT])));
}

function outletOf(device: string, port = ''): string {
  return `${device} ${port}`;
}

/** Storage fencing devices do not support `reboot` and do not report the power state. */
function metadata(agent: string): string {
  const actions = ['on', 'off', 'status', 'monitor', 'metadata', ...(leavesRunning(agent) ? [] : ['reboot'])];
  const listed = actions.map((name) => `<action name="${name}"/>`).join('');
  return `<resource-agent name="played"><parameters><parameter name="nodename"/></parameters><actions>${listed}</actions></resource-agent>`;
}

/** Whether the agent switches an outlet, whose state is independent of the host's. */
function isPdu(agent: string): boolean {
  return PDUS.includes(programOf(agent));
}
