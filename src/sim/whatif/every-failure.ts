/** Plays every single failure of a cluster.xml, one after the other, and tries what would help against the worst of them. */
import type { Advice } from '#src/conditions/advise.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import { readEvents } from './event-text.ts';
import { type Failure, failuresOf } from './failures.ts';
import { improvementsFor } from './improvements.ts';
import type { NodeOutcome, Simulated } from './result.ts';
import { type Play, simulate, startedCluster } from './simulate.ts';

export interface FailureOutcome {
  /** Events with which `picket simulate` plays the same. */
  readonly events: readonly string[];
  readonly kind: Failure['kind'];
  /** Nodes or services that were not played, as they are like the one that was. */
  readonly alike: readonly string[];
  /** Services that ran on without a break. */
  readonly up: readonly string[];
  /** Services that were down for a time, and run in the end. */
  readonly down: readonly { readonly service: string; readonly for: Millis }[];
  /** Services that are down in the end. */
  readonly lost: readonly string[];
  readonly why: readonly string[];
  readonly fenced: readonly string[];
  /** Nodes that the others miss in the end and can't fence: nothing fails over until that is repaired. */
  readonly apart: readonly string[];
  readonly todo: readonly Advice[];
  /** What was tried and helps, and what is left of the trouble then. */
  readonly helps: readonly Help[];
}

export interface Help {
  readonly text: string;
  readonly lost: number;
  readonly down: number;
}

export interface EveryFailure {
  readonly count: number;
  /** One row after the other, as soon as it is known. */
  readonly rows: AsyncGenerator<FailureOutcome, void, void>;
}

type Question = Omit<Play, 'events'>;

export async function everyFailure(question: Question): Promise<EveryFailure> {
  // All begin where the first start has put the services: that also takes less time than to start them again.
  const today = question.today ?? (await startedCluster(question));
  const placed = new Map(
    today.services.flatMap(({ id, state, owner }) =>
      state === 'started' && owner !== null ? [[id, owner]] : [],
    ),
  );
  const failures = failuresOf(question.config, placed);
  return { count: failures.length, rows: play({ ...question, today }, failures) };
}

async function* play(
  question: Question,
  failures: readonly Failure[],
): AsyncGenerator<FailureOutcome, void, void> {
  for (const failure of failures) {
    const result = await playOne(question, question.config, failure);
    yield { ...summary(failure, result), helps: await tryHelp(question, failure, result) };
  }
}

function playOne(question: Question, config: ClusterConfig, { events }: Failure): Promise<Simulated> {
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
async function tryHelp(question: Question, failure: Failure, result: Simulated): Promise<readonly Help[]> {
  const isNetwork = failure.kind === 'cable' || failure.kind === 'switch';
  const before = harm(result);
  if (before.lost + before.apart === 0 && !(isNetwork && before.down > 0)) return [];
  const helps: Help[] = [];
  for (const { text, config } of improvementsFor(question.config, failure)) {
    const { lost, apart, down } = harm(await playOne(question, config, failure));
    const isAsBad = lost === before.lost && apart === before.apart;
    const isBetter = lost < before.lost || (lost === before.lost && apart < before.apart);
    // Where a node dies its services have to start elsewhere; a fault of the network need not stop any.
    if (!isBetter && !(isAsBad && isNetwork && down < before.down)) continue;
    helps.push({ text, lost, down });
    if (lost + apart === 0) break;
  }
  return helps;
}

interface Harm {
  readonly lost: number;
  readonly down: number;
  /** Nodes that are cut off, or can't be fenced. */
  readonly apart: number;
}

function harm({ services, nodes }: Simulated): Harm {
  return {
    lost: services.filter(({ lost }) => lost).length,
    down: services.filter(({ down }) => down > 0).length,
    apart: nodes.filter(isApart).length,
  };
}

function isApart({ standing }: NodeOutcome): boolean {
  return standing === 'lost' || standing === 'unknown';
}
