/**
 * bench:placement measures the coordinator's decisions: placing many services, and relocating those of a dead node. It
 * uses the real controller, state machines, ranking and rules, but stores and starts nothing.
 */
import { performance } from 'node:perf_hooks';
import { createServiceController, type ServiceController } from '#src/cluster/services/controller.ts';
import type { ClusterConfig, FailoverDomain, ServiceConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { UNHINDERED } from '#test/cluster/support/unhindered.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { options } from './lib/args.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:placement -- [--runs N] [--services K] [--nodes M] [--dying D]

Measure placement decisions, without a ledger or agents. \`place\` places K services (1000) on M nodes (16), with failover
domains, priorities, groups, dependencies and exclusive services. \`death\` places the D services (60) of a fenced node.
\`first\` is the first run in the process, before JIT compilation. All times are in ms.`;

const { numbers } = options(HELP, { runs: 7, services: 1_000, nodes: 16, dying: 60 });

type Named = Partial<ServiceConfig> & { readonly name: string };

function domains(nodes: number): readonly FailoverDomain[] {
  return Array.from({ length: nodes }, (_, index) => ({
    name: `prefer${index + 1}`,
    ordered: true,
    restricted: index % 4 === 3,
    nofailback: false,
    members: Array.from({ length: Math.min(4, nodes) }, (__, step) => ({
      node: ((index + step) % nodes) + 1,
      priority: step + 1,
    })),
  }));
}

/** A mix of dependencies, groups of four kept together, pairs kept apart, and services that need a healthy node. */
function services(count: number, nodes: number): readonly Named[] {
  return Array.from({ length: count }, (_, at): Named => {
    const kind = at % 20;
    return {
      name: `s${at}`,
      priority: at % 7,
      weight: 1 + (at % 3),
      autoFailback: 'on',
      ...(kind < 14 && { domain: `prefer${(at % nodes) + 1}` }),
      ...(kind === 1 && { depend: [`service:s${at - 1}`] }),
      ...(kind >= 14 && kind < 18 && { keepTogether: `group${Math.floor(at / 20)}` }),
      ...(kind >= 18 && { keepApart: `apart${Math.floor(at / 20)}` }),
      ...(kind === 3 && { needs: ['br0'] }),
      ...(kind === 5 && { exclusive: 2 as const }),
    };
  });
}

interface Scene {
  readonly handler: ServiceController;
  /** The keys of the entries submitted to the ledger. */
  readonly decided: string[];
}

function scene(config: ClusterConfig, missing: number): Scene {
  const decided: string[] = [];
  const handler = createServiceController({
    memory: () => undefined,
    awaitsMemory: () => false,
    ...UNHINDERED,
    config: () => config,
    ledger: new Map(),
    submit(values) {
      for (const id of values.keys()) decided.push(id);
      return new Promise(() => {});
    },
    perform: () => new Promise(() => {}),
    startsBlocked: () => undefined,
    doubts: [],
    nodes: () => config.nodes,
    members: new Set(config.nodes.map(({ id }) => id).filter((id) => id !== missing)),
    memberSince: new Map(),
    leaving: () => new Set(),
    clock: createClock(),
    log: SILENT,
    changed: () => {},
  });
  return { handler, decided };
}

function timed(work: () => void): number {
  const begin = performance.now();
  work();
  return performance.now() - begin;
}

function placeAll(config: ClusterConfig): number {
  const { handler } = scene(config, 0);
  const ms = timed(() => handler.begin());
  // A dependent service waits for its dependency, and the second service of a pair waits for the first.
  const placed = config.services.filter(({ id }) => handler.entry(id)?.owner !== 0).length;
  handler.stop();
  if (placed < config.services.length * 0.9) throw new Error(`only ${placed} services were placed`);
  return ms;
}

/** Removes the last node. Its services are spread over the other nodes in priority order. */
function die(config: ClusterConfig, dying: number): number {
  const victim = config.nodes.length;
  const { handler, decided } = scene(config, victim);
  const alone = config.services.filter(({ depend, keepTogether, keepApart }) => {
    return depend.length === 0 && keepTogether === undefined && keepApart === undefined;
  });
  const lost = new Set(alone.slice(0, dying).map(({ id }) => id));
  for (const [at, { id }] of config.services.entries()) {
    const node = lost.has(id) ? victim : 1 + (at % (victim - 1));
    handler.apply(id, { type: 'reported', node, state: 'running' });
  }
  decided.length = 0;
  const ms = timed(() => {
    handler.ownerGone(victim, 'fenced by node1');
    handler.evaluate();
  });
  const again = decided
    .slice(-lost.size)
    .map((id) => config.services.find((one) => one.id === id)?.priority ?? 0);
  const starting = [...lost].filter((id) => handler.entry(id)?.state === 'starting').length;
  handler.stop();
  if (starting !== lost.size) throw new Error(`${starting} of ${lost.size} services start elsewhere`);
  if (again.some((priority, at) => priority > (again[at - 1] ?? Infinity)))
    throw new Error('not in order of priority');
  return ms;
}

const config: ClusterConfig = {
  ...clusterConfig({ nodes: numbers.nodes, services: services(numbers.services, numbers.nodes) }),
  domains: domains(numbers.nodes),
};
// Both measurements share a process, and each reports its own first run.
const deaths = Array.from({ length: numbers.runs }, () => die(config, numbers.dying));
progress(`death: ${deaths.map((ms) => ms.toFixed(1)).join(' ')}`);
const placements = Array.from({ length: numbers.runs }, () => placeAll(config));
progress(`place: ${placements.map((ms) => ms.toFixed(1)).join(' ')}`);
report({
  bench: 'placement',
  ...numbers,
  place: { first: placements[0], ...spread(placements) },
  death: { first: deaths[0], ...spread(deaths) },
});
