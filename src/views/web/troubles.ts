/**
 * What is wrong or waited for, in the words of `picket status`: the cause first. A lost node comes before the services that
 * wait for its fence, and what goes on by itself comes last. Pure.
 */

import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { firstOf } from '#src/conditions/words.ts';
import { duration } from '#src/config/lengths-of-time.ts';
import { aftermath, failoverLine } from '#src/views/status/failover.ts';
import { redundancy } from '#src/views/status/redundancy.ts';
import { stuckText } from '#src/views/status/services.ts';
import {
  newWarnings,
  sameFailures,
  sameWaits,
  type Told,
  untilTitle,
  waysOut,
} from '#src/views/status/trouble.ts';
import { clockTime, since as sinceText } from '#src/views/times.ts';
import type { Tone, Trouble } from './model.ts';
import { wordsOf } from './words.ts';

/** Names that stand beside the first service with the same cause. */
const NAMED = 6;

export function troublesOf(status: StatusDocument): readonly Trouble[] {
  const waits = sameWaits(status).map((told) => ({ told, tone: toneOf(told.first, status) }));
  const by = (...tones: readonly Tone[]): readonly Trouble[] =>
    waits.filter(({ tone }) => tones.includes(tone)).map(({ told, tone }) => waiting(told, tone, status));
  return [
    ...standstill(status),
    ...by('bad'),
    ...sameFailures(status).map((told) => failed(told, status)),
    ...by('careful'),
    ...alone(redundancy(status)),
    ...warnings(status),
    ...by('plain'),
    ...over(status),
  ];
}

/** A failover that has ended well is still what somebody was woken for. */
function over(status: StatusDocument): readonly Trouble[] {
  const after = aftermath(status);
  if (after === undefined) return [];
  const ways = [{ title: '', text: wordsOf(after.text, after.steps) }];
  return [{ ...plain('aftermath', 'plain'), what: [failoverLine(status) ?? ''], ways }];
}

/** Why nothing may be started, where that is so, and no wait tells it: of a lost node, a lock, maintenance. */
function standstill({ view, nodes, locked, maintenance }: StatusDocument): readonly Trouble[] {
  if (view === null || (view.quorate && view.mayStart)) return [];
  const isWaitedFor =
    (locked ?? maintenance) !== undefined || nodes.some(({ standing }) => standing === 'lost');
  if (view.quorate && isWaitedFor) return [];
  const what = `${view.mayStart ? '' : 'nothing new is started: '}${view.reason}`;
  return [{ ...plain('standstill', 'bad'), what: [what] }];
}

/** Only with what helps: else it is one of the reasons above. */
function alone(missing: Advice | undefined): readonly Trouble[] {
  if (missing === undefined || missing.steps.length === 0) return [];
  return [{ ...plain('redundancy', 'careful'), what: wordsOf(missing.text, missing.steps) }];
}

function failed({ first, others }: Told<ServiceStatus>, { at }: StatusDocument): Trouble {
  // No step, as a person has to see what it prints; but it is to be copied like one.
  const stop = { ...picket('test', 'stop', first.id), ...(first.owner !== null && { on: first.owner }) };
  const steps = [...(first.why.includes(commandLine(stop)) ? [stop] : []), ...(first.steps ?? [])];
  return {
    ...plain(`failed ${first.id}`, 'bad'),
    what: [stuckText(first)],
    also: firstOf(others, NAMED),
    since: sinceText(first.since, at),
    ways: [{ title: '', text: wordsOf(first.why, steps) }],
  };
}

function waiting({ first, others }: Told<Condition>, tone: Tone, { at }: StatusDocument): Trouble {
  const { text: what, since = at, until = null } = first;
  return {
    ...plain(`wait ${first.service ?? since}`, tone),
    what: [what],
    also: firstOf(others, NAMED),
    since: sinceText(since, at),
    until:
      until === null || until <= at
        ? ''
        : `${untilTitle(first)} ${clockTime(until, at)} (${duration(until - at)} left)`,
    ways: waysOut(first).map(({ title, text, steps }) => ({ title, text: wordsOf(text, steps) })),
  };
}

/** What waits for a lost node, or for any view of the cluster, is an outage; a migration goes on by itself. */
function toneOf({ node, service }: Condition, { view, nodes, services }: StatusDocument): Tone {
  if (view === null) return 'bad';
  if (nodes.some(({ name, standing }) => standing === 'lost' && name === node)) return 'bad';
  return services.some(({ id, state }) => id === service && state === 'migrating') ? 'plain' : 'careful';
}

function warnings(status: StatusDocument): readonly Trouble[] {
  return newWarnings(status).map(({ code, text, steps, since }, index) => ({
    ...plain(`warning ${index} ${code}`, 'careful'),
    what: wordsOf(text, steps),
    since: since === undefined ? '' : sinceText(since, status.at),
  }));
}

function plain(key: string, tone: Tone): Trouble {
  return { key, tone, what: [], also: '', since: '', until: '', ways: [] };
}
