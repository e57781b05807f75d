/**
 * The entry point for the CLI and the web page. It takes the text of a cluster.xml, the cluster's status and a list of
 * events, and returns the simulated outcome.
 */
import { agents } from '#src/agents/registry.ts';
import { durationHelp, parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { serviceNear } from '#src/config/services/no-service.ts';
import { readEvents, WrongEvent } from './event-text.ts';
import { type EveryFailure, everyFailure } from './every-failure.ts';
import type { Simulated } from './result.ts';
import { type SimulationOptions, simulate } from './simulate.ts';
import type { Today } from './today.ts';

export interface Question {
  /** The contents of cluster.xml, in which passwords may be masked. `file` is its name in messages. */
  readonly text: string;
  readonly file: string;
  /** The status from `GET /v1/status`. If undefined, the simulation begins by starting all nodes. */
  readonly today?: Today | undefined;
  /** `web=30s`: how long a service takes to start. */
  readonly startTimes?: readonly string[];
  /** The time from power-on until picketd runs, such as `5min`. */
  readonly bootTime?: string | undefined;
  /** The memory that each node has for guests, in MiB. It replaces the figures in `today`. */
  readonly memory?: string | undefined;
}

/** Invalid input, with a message for the user. `about` is `file` for cluster.xml and `words` for the arguments. */
export class WrongQuestion extends Error {
  override readonly name = 'WrongQuestion';
  readonly about: 'file' | 'words';
  constructor(about: 'file' | 'words', message: string) {
    super(message);
    this.about = about;
  }
}

/** Simulates events such as `power off node2 at 10s`. Rejects with WrongQuestion. */
export async function whatIf(question: Question, events: readonly string[]): Promise<Simulated> {
  const setup = prepare(question);
  return simulate({ ...setup, events: parseEvents(events, setup.config) });
}

/** Simulates every single failure and yields one row for each. Rejects with WrongQuestion. */
export async function whatIfAnythingFails(question: Question): Promise<EveryFailure> {
  return everyFailure(prepare(question));
}

/** Loads the configuration for a simulation. Throws WrongQuestion. */
export function loadSimulatedConfig({ text, file }: Pick<Question, 'text' | 'file'>): ClusterConfig {
  // Masked passwords are fine because the simulation never uses them.
  const { config, problems } = loadConfig(text, file, agents, false);
  if (config === undefined) {
    const worst = problems.find(({ severity }) => severity === 'error');
    const place = worst === undefined ? '' : `${file}:${worst.line}:${worst.column}: ${worst.message}; `;
    throw new WrongQuestion('file', `${place}to list all errors, run picket check ${file}`);
  }
  const large = tooLarge(config);
  if (large !== undefined) throw new WrongQuestion('file', `${file}: ${large}`);
  return withConsecutiveIds(config);
}

/** The simulator provides DRBD on the nodes 1 and 2, but a replaced server leaves a gap. The order of the IDs is kept. */
function withConsecutiveIds(config: ClusterConfig): ClusterConfig {
  const { nodes, domains, services } = config;
  const rankOf = (id: number): number => nodes.filter((node) => node.id <= id).length;
  return {
    ...config,
    nodes: nodes.map((node) => ({ ...node, id: rankOf(node.id) })),
    domains: domains.map((domain) => ({
      ...domain,
      members: domain.members.map((member) => ({ ...member, node: rankOf(member.node) })),
    })),
    services: services.map((service) => ({ ...service, only: service.only && rankOf(service.only) })),
  };
}

function prepare(question: Question): Omit<SimulationOptions, 'events'> {
  const { today, startTimes = [], bootTime, memory } = question;
  if (memory !== undefined && !/^\d{1,9}$/.test(memory))
    throw new WrongQuestion('words', `invalid memory "${memory}": expected a number of MiB, such as 65536`);
  const config = loadSimulatedConfig(question);
  return {
    config,
    today,
    startTimes: new Map(startTimes.map((text) => startTimeOf(text, config))),
    ...(bootTime !== undefined && { bootTime: timeOf(bootTime, 'boot time') }),
    ...(memory !== undefined && { capacityMiB: Number(memory) }),
  };
}

function parseEvents(texts: readonly string[], config: ClusterConfig): SimulationOptions['events'] {
  try {
    return readEvents(texts, config);
  } catch (error) {
    if (error instanceof WrongEvent) throw new WrongQuestion('words', error.message);
    throw error;
  }
}

function startTimeOf(text: string, { services }: ClusterConfig): readonly [string, Millis] {
  const at = text.lastIndexOf('=');
  if (at < 1)
    throw new WrongQuestion('words', `invalid start time "${text}": expected SERVICE=TIME, such as web=30s`);
  const name = text.slice(0, at);
  const found = services.find(({ id }) => id === name) ?? services.find((service) => service.name === name);
  if (found === undefined) {
    const near = serviceNear(name, services);
    const hint = near === undefined ? '' : `; did you mean ${near}?`;
    throw new WrongQuestion('words', `start time: unknown service ${name}${hint}`);
  }
  return [found.id, timeOf(text.slice(at + 1), 'start time')];
}

function timeOf(text: string, what: string): Millis {
  const time = parseDuration(text, 'plain');
  if (time !== undefined) return time;
  throw new WrongQuestion('words', `invalid ${what} "${text}": ${durationHelp(text, 'plain')}`);
}

const MAX_NODES = 16;
const MAX_SERVICES = 300;

/** Returns an error message if the cluster is too large to simulate in reasonable time. */
function tooLarge({ nodes, services }: ClusterConfig): string | undefined {
  if (nodes.length > MAX_NODES)
    return `a simulation supports at most ${MAX_NODES} nodes, but this file has ${nodes.length}`;
  if (services.length <= MAX_SERVICES) return undefined;
  return `a simulation supports at most ${MAX_SERVICES} services, but this file has ${services.length}; omit services that are similar to others`;
}
