/**
 * What if ...? The entrance for the command line and for pages: from the text of a cluster.xml, the state of its cluster and events as
 * they are typed, to what comes of them.
 */
import { agents } from '#src/agents/registry.ts';
import { durationHelp, parseDuration } from '#src/config/duration.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { serviceNear } from '#src/config/no-service.ts';
import type { Millis } from '#src/host/ports.ts';
import { readEvents, WrongEvent } from './event-text.ts';
import { type EveryFailure, everyFailure } from './every-failure.ts';
import type { Simulated } from './result.ts';
import { type Play, simulate } from './simulate.ts';
import type { Today } from './today.ts';

export interface Question {
  /** Text of the cluster.xml, and its name in messages. Passwords may be masked. */
  readonly text: string;
  readonly file: string;
  /** Status of the cluster as `GET /v1/status` has it; undefined: all nodes start. */
  readonly today?: Today | undefined;
  /** `web=30s`: how long a service takes to start. */
  readonly startTimes?: readonly string[];
  /** `5min`: from power on until picketd runs. */
  readonly bootTime?: string | undefined;
}

/** The question has no answer; the message is for the person who asked. `file`: it lies in the file, else in the words. */
export class WrongQuestion extends Error {
  override readonly name = 'WrongQuestion';
  readonly about: 'file' | 'words';
  constructor(about: 'file' | 'words', message: string) {
    super(message);
    this.about = about;
  }
}

/** Plays events such as `power off node2 at 10s`. Rejects with WrongQuestion. */
export async function whatIf(question: Question, events: readonly string[]): Promise<Simulated> {
  const play = prepare(question);
  return simulate({ ...play, events: understood(events, play.config) });
}

/** Plays every single failure, and gives one row after the other. Rejects with WrongQuestion. */
export async function whatIfAnythingFails(question: Question): Promise<EveryFailure> {
  return everyFailure(prepare(question));
}

/** The file as it would be played. Throws WrongQuestion. */
export function readPlayable({ text, file }: Pick<Question, 'text' | 'file'>): ClusterConfig {
  // Masked passwords are as good as any: nobody asks for them.
  const { config, problems } = loadConfig(text, file, agents, false);
  if (config === undefined) {
    const worst = problems.find(({ severity }) => severity === 'error');
    const place = worst === undefined ? '' : `${file}:${worst.line}:${worst.column}: ${worst.message}; `;
    throw new WrongQuestion('file', `${place}all errors: picket check ${file}`);
  }
  const large = tooLarge(config);
  if (large !== undefined) throw new WrongQuestion('file', `${file}: ${large}`);
  return config;
}

function prepare(question: Question): Omit<Play, 'events'> {
  const { today, startTimes = [], bootTime } = question;
  const config = readPlayable(question);
  return {
    config,
    today,
    startTimes: new Map(startTimes.map((text) => startTimeOf(text, config))),
    ...(bootTime !== undefined && { bootTime: timeOf(bootTime, 'boot time') }),
  };
}

function understood(texts: readonly string[], config: ClusterConfig): Play['events'] {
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
    throw new WrongQuestion('words', `start time: write SERVICE=TIME, such as web=30s, not "${text}"`);
  const name = text.slice(0, at);
  const found = services.find(({ id }) => id === name) ?? services.find((service) => service.name === name);
  if (found === undefined) {
    const near = serviceNear(name, services);
    const hint = near === undefined ? '' : `: did you mean ${near}?`;
    throw new WrongQuestion('words', `start time: there is no service ${name} in this file${hint}`);
  }
  return [found.id, timeOf(text.slice(at + 1), 'start time')];
}

function timeOf(text: string, what: string): Millis {
  const time = parseDuration(text, 'plain');
  if (time !== undefined) return time;
  throw new WrongQuestion('words', `${what}: "${text}" is no time: ${durationHelp(text, 'plain')}`);
}

const MOST_NODES = 16;
const MOST_SERVICES = 300;

/**
 * What can be played in sensible time. Why the cluster is too large, for the person who asked; undefined when it is not.
 */
function tooLarge({ nodes, services }: ClusterConfig): string | undefined {
  if (nodes.length > MOST_NODES)
    return `a simulation takes at most ${MOST_NODES} nodes, and this file has ${nodes.length}`;
  if (services.length <= MOST_SERVICES) return undefined;
  return `a simulation takes at most ${MOST_SERVICES} services, and this file has ${services.length}: leave out those that are like others`;
}
