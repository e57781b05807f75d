/** Simulates each single failure of a cluster.xml in turn, and tests possible improvements for the worst ones. */
import type { Millis } from '#src/base/ports.ts';
import type { Advice } from '#src/conditions/advise.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { readEvents } from './event-text.ts';
import { type Failure, failuresOf } from './failures.ts';
import { improvementsFor } from './improvements.ts';
import type { NodeOutcome, Simulated } from './result.ts';
import { type SimulationOptions, simulate, startedCluster } from './simulate.ts';

export interface FailureOutcome {
  /** The events that reproduce this failure with `picket simulate`. */
  readonly events: readonly string[];
  readonly kind: Failure['kind'];
  /** Equivalent nodes or services that were not simulated separately. */
  readonly alike: readonly string[];
  /** Services that ran without interruption. */
  readonly up: readonly string[];
  /** Services that were down temporarily and recovered. */
  readonly down: readonly { readonly service: string; readonly for: Millis }[];
  /** Services that are still down at the end. */
  readonly lost: readonly string[];
  readonly why: readonly string[];
  readonly fenced: readonly string[];
  /** Nodes that are missing at the end and cannot be fenced, which blocks failover. */
  readonly apart: readonly string[];
  readonly todo: readonly Advice[];
  /** The tested changes that help, with the remaining impact of each. */
  readonly helps: readonly Help[];
}

export interface Help {
  readonly text: string;
  readonly lost: number;
  readonly down: number;
}

export interface EveryFailure {
  readonly count: number;
  /** Yields each row as soon as it is available. */
  readonly rows: AsyncGenerator<FailureOutcome, void, void>;
}

type Question = Omit<SimulationOptions, 'events'>;

export async function everyFailure(question: Question): Promise<EveryFailure> {
  // Every run starts from the placement of the first startup, which is also faster than starting the services again.
  const today = question.today ?? (await startedCluster(question));
  const placed = new Map(
    today.services.flatMap(({ id, state, owner }) =>
      state === 'started' && owner !== null ? [[id, owner]] : [],
    ),
  );
  const failures = failuresOf(question.config, placed);
  return { count: failures.length, rows: simulateAll({ ...question, today }, failures) };
}

async function* simulateAll(
  question: Question,
  failures: readonly Failure[],
): AsyncGenerator<FailureOutcome, void, void> {
  for (const failure of failures) {
    const result = await simulateOne(question, question.config, failure);
    yield { ...summary(failure, result), helps: await tryImprovements(question, failure, result) };
  }
}

function simulateOne(question: Question, config: ClusterConfig, { events }: Failure): Promise<Simulated> {
  return simulate({ ...question, config, events: readEvents(events, config) });
}

function summary({ events, kind, alike }: Failure, result: Simulated): Omit<FailureOutcome, 'helps'> {
  const ran = result.services.filter(({ before, withNode }) => before !== null && !withNode);
  const lost = ran.filter((service) => service.lost);
  return {
    events,
    kind,
    alike,
    up: ran.filter(({ down }) => down === 0).map(({ id }) => id),
    down: ran
      .filter(({ down, lost: is }) => down > 0 && !is)
      .map(({ id, down }) => ({ service: id, for: down })),
    lost: lost.map(({ id }) => id),
    why: [...new Set(lost.flatMap(({ why }) => why))],
    fenced: [
      ...new Set(result.story.flatMap(({ name, node }) => (name === 'node.fenced' && node ? [node] : []))),
    ],
    apart: result.nodes.filter(isApart).map(({ name }) => name),
    todo: result.todo,
  };
}

/** Replays the failure with each change that could help. */
async function tryImprovements(
  question: Question,
  failure: Failure,
  result: Simulated,
): Promise<readonly Help[]> {
  const isNetwork = failure.kind === 'cable' || failure.kind === 'switch';
  const before = impactOf(result);
  if (before.lost + before.apart === 0 && !(isNetwork && before.down > 0)) return [];
  const helps: Help[] = [];
  for (const { text, config } of improvementsFor(question.config, failure)) {
    const { lost, apart, down } = impactOf(await simulateOne(question, config, failure));
    const isAsBad = lost === before.lost && apart === before.apart;
    const isBetter = lost < before.lost || (lost === before.lost && apart < before.apart);
    // A node failure always forces its services to move, but a network fault need not interrupt any.
    if (!isBetter && !(isAsBad && isNetwork && down < before.down)) continue;
    helps.push({ text, lost, down });
    if (lost + apart === 0) break;
  }
  return helps;
}

interface Impact {
  readonly lost: number;
  readonly down: number;
  /** Nodes that are cut off or cannot be fenced. */
  readonly apart: number;
}

function impactOf({ services, nodes }: Simulated): Impact {
  return {
    lost: services.filter(({ lost }) => lost).length,
    down: services.filter(({ down }) => down > 0).length,
    apart: nodes.filter(isApart).length,
  };
}

function isApart({ standing }: NodeOutcome): boolean {
  return standing === 'lost' || standing === 'unknown';
}
