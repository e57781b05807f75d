/**
 * Runs a user's cluster.xml in the simulated world. The daemons and their configuration are real, while resources,
 * fence devices and hosts are simulated.
 */
import { isOn } from '#src/agents/mapped/attribute-kinds.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import type { Change } from '#src/sim/guest-agent.ts';
import type { Program, Run } from '#src/sim/processes.ts';
import { SERVICE_PROGRAM } from '#src/sim/services.ts';
import type { World } from '#src/sim/world.ts';
import { createWorld } from '#src/sim/world.ts';
import { hasResource, type LinkRoles, linkRoles } from './link-roles.ts';
import { createPower, fenceAgents, type Power, simulatedMethods } from './power.ts';
import { createStubAgents, type StubAgents } from './stub-agents.ts';
import { createSurroundings, type Surroundings } from './surroundings.ts';
import { createUptime, type Uptime } from './uptime.ts';
import { USUAL_BOOT, USUAL_MIGRATION, type UsualTimes } from './usual-times.ts';

export interface Heard {
  /** Simulated time. */
  readonly at: Millis;
  readonly by: string;
  readonly event: ClusterEvent;
}

export interface SimulatedCluster {
  readonly config: ClusterConfig;
  readonly roles: LinkRoles;
  readonly world: World;
  readonly power: Power;
  readonly surroundings: Surroundings;
  readonly stubAgents: StubAgents;
  readonly uptime: Uptime;
  /** The events of all daemons, in chronological order. */
  readonly heard: readonly Heard[];
  /** Services whose starts or stops fail: `start service:web@1`. */
  readonly failing: Set<string>;
  /** The error messages for those entries of `failing` that reproduce a problem of the real cluster. */
  readonly realErrors: Map<string, string>;
  /** Whether the service has a monitored address (`monitor_link`) on an interface without a link, which fails it. */
  isCutOff(service: ServiceConfig, node: number): boolean;
  /** The number of starts, stops and migrations in progress. */
  readonly busy: () => number;
  /** Switches to realistic durations. Operations are fast until then, while the cluster is being brought up. */
  begin(): void;
  /** Makes a service run on a node before the cluster forms. */
  place(service: string, node: number): void;
}

export interface SimulatedTimes extends UsualTimes {
  readonly boot?: Millis | undefined;
}

/** The seed is fixed so that results are reproducible. */
const SEED = 1;
const QUICK_BOOT: Millis = 1_000;

export function createSimulatedCluster(
  given: ClusterConfig,
  times: SimulatedTimes,
  today?: Pick<StatusDocument, 'nodes'>,
): SimulatedCluster {
  const config = sanitize(given);
  const heard: Heard[] = [];
  const failing = new Set<string>();
  const realErrors = new Map<string, string>();
  let begun = false;
  const busy = new Set<Run>();
  const theWorld = (): World => world;
  const roles = linkRoles(config);
  const simulatesDrbd = roles.replication !== undefined;
  const stubAgents = createStubAgents(simulatesDrbd);
  const bridgeOf = (service: ServiceConfig): string | undefined =>
    roles.guests !== undefined && hasResource(service, 'vm') ? `br${roles.guests}` : undefined;
  const watched = config.services.flatMap((service) =>
    bridgeOf(service) !== undefined ||
    (simulatesDrbd && (hasResource(service, 'drbd') || service.depend.length > 0))
      ? service.id
      : [],
  );
  const uptime = createUptime(config, watched, theWorld);
  const surroundings = createSurroundings(config, theWorld);
  const power = createPower({
    nodes: config.nodes,
    host: (id) => world.host(id),
    now: () => world.now,
    reaches: surroundings.reaches,
  });
  const programs = (node: number): ReadonlyMap<string, Program> =>
    new Map<string, Program>([
      ...fenceAgents(config).map((agent) => [agent, power.program(node)] as const),
      ...surroundings.programs(node),
      [SERVICE_PROGRAM, operate(node)],
    ]);

  function isCutOff(service: ServiceConfig, node: number): boolean {
    return startOrder(service).some(
      ({ type, attributes }) =>
        type === 'ip' &&
        isOn(attributes['monitor_link'], true) &&
        !surroundings.reaches(node, (attributes['address'] ?? '').replace(/\/.*/, '')),
    );
  }

  /** Gives starts, stops and migrations realistic durations, and injects the requested failures. */
  function operate(node: number): Program {
    return (run) => {
      const [op = '', service = '', resource = ''] = run.command.args;
      const type = resource.slice(0, resource.indexOf(':'));
      const real = world.services.program(node);
      const tapped: Run = {
        ...run,
        exit(code, stdout, stderr) {
          uptime.observe(service);
          run.exit(code, stdout, stderr);
        },
      };
      const duration = begun ? DURATIONS[op as Change]?.(times, service, type) : undefined;
      if (duration === undefined) return real(tapped);
      busy.add(run);
      run.onKill(() => busy.delete(run));
      run.after(duration, () => {
        busy.delete(run);
        const found = config.services.find(({ id }) => id === service);
        const key = `${op} ${service}@${node}`;
        if (failing.has(key)) run.exit(1, '', realErrors.get(key) ?? `simulated ${op} failure`);
        else if (op === 'start' && type === 'ip' && found !== undefined && isCutOff(found, node))
          run.exit(1, '', 'the interface for this address has no link');
        else real(tapped);
      });
    };
  }

  const world = createWorld(
    config,
    SEED,
    {
      programs,
      agents: stubAgents.registry,
      simulatesDrbd,
      replicationLink: roles.replication ?? 0,
      bridgeOf,
      timerReader: power.timerReader,
      bootTime: () => (begun ? (times.boot ?? USUAL_BOOT) : QUICK_BOOT),
      heard: (node, event) => void heard.push({ at: world.now, by: world.host(node).name, event }),
    },
    { activeChanged: uptime.observe },
  );
  for (const { name } of config.health) surroundings.setCheck(name, undefined, true);
  for (const { id, name } of config.nodes) {
    const tested = today?.nodes.find((node) => node.name === name)?.watchdog?.tested;
    if (tested === 'never' || tested === 'failed') world.host(id).skipWatchdogDrill();
  }

  return {
    busy: () => busy.size,
    config,
    roles,
    world,
    power,
    surroundings,
    stubAgents,
    uptime,
    heard,
    failing,
    realErrors,
    isCutOff,
    begin() {
      begun = true;
    },
    place(service, node) {
      const found = config.services.find(({ id }) => id === service);
      for (const device of world.drbd.devices) if (device.services.includes(service)) promote(device, node);
      for (const { type, name } of found === undefined ? [] : startOrder(found))
        if (type !== 'drbd' || !simulatesDrbd)
          world.services.program(node)(immediateRun(['start', service, `${type}:${name}`, '{}']));
    },
  };
}

type Duration = (times: SimulatedTimes, service: string, type: string) => Millis;

/** The time that each operation takes in addition to the simulator's own. Monitoring takes none. */
const DURATIONS: Readonly<Partial<Record<Change, Duration>>> = {
  start: (times, service, type) => times.start(service, type),
  stop: (times, _, type) => times.stop(type),
  migrate: () => USUAL_MIGRATION,
  'migrate-paused': () => USUAL_MIGRATION,
};

/** Puts a device into the state that it has in a running cluster. */
function promote(device: Device, node: number): void {
  device.connected = true;
  for (const [index, side] of device.sides.entries()) {
    Object.assign(side, { up: true, stayedUp: true, disk: 'UpToDate', twoPrimaries: device.shared });
    if (index + 1 === node) side.role = 'Primary';
  }
}

/** Creates a program run that completes immediately. */
function immediateRun(args: readonly string[]): Run {
  return {
    command: { file: SERVICE_PROGRAM, args, env: {}, timeout: 0 },
    after: (_delay, fn) => fn(),
    exit() {},
    onKill() {},
  };
}

/** Removes settings that would reach outside the simulation or could contain a password. */
function sanitize({ notify: _, ...config }: ClusterConfig): ClusterConfig {
  const nodes = config.nodes.map(({ unfence: __, ...node }) => ({ ...node, fence: simulatedMethods(node) }));
  return { ...config, nodes };
}
