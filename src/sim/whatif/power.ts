/**
 * Simulates host power and the fence devices in cluster.xml. A BMC loses power with its host. A host with several
 * outlets is off only when all of them are off.
 */

import { CONTROLLER } from '#src/config/fencing/fence-methods.ts';
import { idleAgent, programOf } from '#src/config/fencing/idle-agents.ts';
import { leavesRunning } from '#src/config/fencing/storage-agents.ts';
import type { ClusterConfig, FenceDevice, FenceMethod, NodeConfig } from '#src/config/model.ts';
import { isBuiltIn } from '#src/fencing/drivers/select.ts';
import type { Millis } from '#src/host/ports.ts';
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
}

export interface PowerParts {
  /** The nodes with their simulated fence methods. */
  readonly nodes: readonly NodeConfig[];
  readonly host: (id: number) => SimHost;
  /** Whether a host can currently reach that address. */
  readonly reaches: (by: number, address: string) => boolean;
}

const STATUS_MS: Millis = 700;
const SWITCH_MS: Millis = 3_000;
/** The agent's timeout for a device that does not respond. */
const TIMEOUT_MS: Millis = 20_000;
const SECOND: Millis = 1_000;

/** The attributes of a simulated device. Other attributes are dropped because they may contain passwords. */
const DEVICE = 'played_device';
const NODE = 'played_node';
const ADDRESS = 'played_address';
const SORT = 'played_sort';
const PORT = 'port';
const ADDRESSES = ['ip', 'ipaddr', 'hostname', 'address'];

/** `inside` is a BMC, `outlet` is one of several power feeds, and `idle` is an agent that controls no power. */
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
  const program = programOf(agent);
  const sort: Sort =
    idleAgent(agent) !== undefined
      ? 'idle'
      : CONTROLLER.test(program)
        ? 'inside'
        : isOneOfSeveral
          ? 'outlet'
          : 'switch';
  const port = attributes[PORT] ?? attributes['plug'] ?? '';
  const given = { [DEVICE]: name, [NODE]: String(node), [ADDRESS]: address, [SORT]: sort, [PORT]: port };
  const delay = attributes['delay'];
  return {
    ...device,
    agent: agentOf(device),
    attributes: { ...given, ...(delay !== undefined && { delay }) },
  };
}

/** Adding a path makes even a built-in agent run as an external program. */
function agentOf({ agent }: Pick<FenceDevice, 'agent'>): string {
  return isBuiltIn(agent) ? `/usr/sbin/${agent}` : agent;
}

export function createPower({ nodes, host, reaches }: PowerParts): Power {
  const broken = new Set<string>();
  const unfenced = new Set<number>();
  const unplugged = new Set<number>();
  const away = new Set<number>();
  /** Hosts that are powered on but halted. */
  const crashed = new Set<number>();
  /** Outlets that are off, identified by device and port. */
  const offOutlets = new Set<string>();
  const outlets = new Map(nodes.map((node) => [node.id, outletsOf(node)]));

  function cut(target: SimHost): void {
    crashed.delete(target.id);
    target.powerOff('shot');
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

  function act(run: Run, given: ReadonlyMap<string, string>, by: number): void {
    const action = given.get('action') ?? '';
    const device = given.get(DEVICE) ?? '';
    const sort = (given.get(SORT) ?? 'switch') as Sort;
    const target = host(Number(given.get(NODE)));
    const outlet = outletOf(device, given.get(PORT));
    const isSilent =
      broken.has(device) ||
      unfenced.has(target.id) ||
      (sort === 'inside' && unplugged.has(target.id)) ||
      !reaches(by, given.get(ADDRESS) ?? '');
    const isQuery = action === 'status' || action === 'monitor';
    const delay = action === 'on' ? 0 : (Number.parseFloat(given.get('delay') ?? '0') || 0) * SECOND;
    if (sort === 'idle')
      run.after(STATUS_MS, () => run.exit(1, '', 'this agent does not power anything off\n'));
    else if (isSilent) run.after(TIMEOUT_MS, () => run.exit(1, '', 'Connection timed out\n'));
    else if (isQuery) run.after(STATUS_MS, () => reportStatus(run, isOn(target, sort, outlet)));
    else
      run.after(SWITCH_MS + delay, () => {
        if (action !== 'on') switchOff(target, sort, outlet);
        if (action !== 'off') switchOn(target, sort, outlet);
        run.exit(0);
      });
  }

  return {
    crash(target) {
      if (!target.powered) return;
      target.powerOff('shot');
      crashed.add(target.id);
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
