/**
 * The problems and waits on the page, with the same wording as `picket status`. Causes come first, so a lost node precedes
 * the services that wait for its fence. Waits that end automatically come last.
 */

import type { StatusDocument } from '#src/api/types/status.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { isCritical } from '#src/conditions/catalog.ts';
import { newWarnings } from '#src/conditions/derived/decisive.ts';
import { aftermath, failoverLine } from '#src/conditions/derived/failover.ts';
import { redundancy } from '#src/conditions/derived/redundancy.ts';
import { firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { clockTime, since as sinceText } from '#src/conditions/times.ts';
import type { Condition } from '#src/conditions/types.ts';
import { duration } from '#src/config/elapsed-time.ts';
import {
  type Failure,
  labeledEndings,
  type ProblemGroup,
  sameFailures,
  sameWaits,
  untilTitle,
} from '#src/views/status/problems.ts';
import { readinessDetails, readinessProblems } from '#src/views/status/readiness.ts';
import type { Tone, Trouble } from './model.ts';
import { richTextOf } from './rich-text.ts';

/** The maximum number of additional services to name when several have the same problem. */
const NAMED = 6;
const TONES = { CRITICAL: 'bad', WARNING: 'careful', INFO: 'plain' } as const;

export function troublesOf(status: StatusDocument): readonly Trouble[] {
  const waits = sameWaits(status).map((group) => waiting(group, TONES[group.first.level], status));
  const by = (tone: Tone): readonly Trouble[] => waits.filter((one) => one.tone === tone);
  return [
    ...by('bad'),
    ...sameFailures(status).map((group) => failed(group, status)),
    ...by('careful'),
    ...noRedundancy(redundancy(status)),
    ...notReady(status),
    ...warnings(status),
    ...by('plain'),
    ...recentFailover(status),
  ];
}

/** A completed failover is still listed, because an operator may have been paged for it. */
function recentFailover(status: StatusDocument): readonly Trouble[] {
  const after = aftermath(status);
  if (after === undefined) return [];
  const ways = [{ title: '', text: richTextOf(after.text, after.steps) }];
  return [{ ...plain('aftermath', 'plain'), what: [failoverLine(status) ?? ''], ways }];
}

/** Missing redundancy is listed only if it has a remedy. Otherwise it appears among the reasons in the header. */
function noRedundancy(missing: Advice | undefined): readonly Trouble[] {
  if (missing === undefined || missing.steps.length === 0) return [];
  return [{ ...plain('redundancy', 'careful'), what: richTextOf(missing.text, missing.steps) }];
}

function notReady(status: StatusDocument): readonly Trouble[] {
  return readinessProblems(status).map(({ node = '', text, causes = [] }) => ({
    ...plain(`readiness ${node}`, 'careful'),
    what: [text],
    ways: readinessDetails(causes).map(({ title, text, steps }) => ({
      title,
      text: richTextOf(text, steps),
    })),
  }));
}

function failed({ first, others }: ProblemGroup<Failure>, { at }: StatusDocument): Trouble {
  // The daemon does not list this command as a step, because an operator must read its output. It is added here so
  // that it can be copied with a click.
  const stop = { ...picket('test', 'stop', first.id), ...(first.owner !== null && { on: first.owner }) };
  const steps = [...(first.why.includes(commandLine(stop)) ? [stop] : []), ...(first.steps ?? [])];
  return {
    ...plain(`failed ${first.id}`, 'bad'),
    what: [first.title],
    also: firstOf(others, NAMED),
    since: sinceText(first.since, at),
    ways: [{ title: '', text: richTextOf(first.why, steps) }],
    ...subjectOf({ service: first.id }),
  };
}

function waiting({ first, others }: ProblemGroup<Condition>, tone: Tone, { at }: StatusDocument): Trouble {
  const { text: what, since = at, until = null } = first;
  return {
    ...plain(`wait ${first.service ?? since}`, tone),
    what: [what],
    also: firstOf(others, NAMED),
    since: sinceText(since, at),
    until:
      until === null || until <= at
        ? ''
        : `${untilTitle(first)} ${clockTime(until, at)} (in ${duration(until - at)})`,
    ways: labeledEndings(first).map(({ title, text, steps }) => ({ title, text: richTextOf(text, steps) })),
    ...subjectOf(first),
  };
}

function subjectOf({ service, node }: Pick<Condition, 'service' | 'node'>): Pick<Trouble, 'subject'> {
  if (service !== undefined) return { subject: { kind: 'services', name: service } };
  return node === undefined ? {} : { subject: { kind: 'nodes', name: node } };
}

function warnings(status: StatusDocument): readonly Trouble[] {
  return newWarnings(status).map(({ code, text, steps, since }, index) => ({
    ...plain(`warning ${index} ${code}`, isCritical({ code }) ? 'bad' : 'careful'),
    what: richTextOf(text, steps),
    since: since === undefined ? '' : sinceText(since, status.at),
  }));
}

function plain(key: string, tone: Tone): Trouble {
  return { key, tone, what: [], also: '', since: '', until: '', ways: [] };
}
