/** Creates conditions from their codes and facts, and renders the text fields of the status from them. */
import type { Millis } from '#src/base/ports.ts';
import { advise, alternatives, capitalized, joined } from './advise.ts';
import { STATES, type StateCode } from './states.ts';
import type { Condition, Definition, Ending, Facts, TextFields, Wait } from './types.ts';
import { WAITS } from './waits.ts';
import { WARNINGS } from './warnings.ts';

const CATALOG = { ...WARNINGS, ...WAITS };

export type Code = keyof typeof CATALOG;

type FactsOf<C extends Code> = Parameters<(typeof CATALOG)[C]['render']>[0] &
  Facts &
  (C extends keyof typeof WAITS ? { readonly since: Millis } : unknown);

const PUBLISHED: readonly (keyof Facts)[] = [
  'node',
  'nodes',
  'alive',
  'service',
  'resource',
  'link',
  'device',
  'cause',
  'since',
  'until',
  'retries',
  'distrusted',
  'onlyDamage',
];

export function condition<C extends Code>(code: C, facts: FactsOf<C>): Condition {
  const { render, title, impact }: Definition = CATALOG[code];
  const { remedies = [], action, ends, ...wording } = render(facts as never);
  const known: Facts = { ...facts, ...(wording.cause && { cause: wording.cause }) };
  const statement = `${title?.(known)}${known.cause ? `: ${known.cause}` : ''}${impact ? `; ${impact(known)}` : ''}`;
  const summary = advise`${wording.summary ?? statement}`;
  const endings = ends
    ?.map((one) => (typeof one === 'string' ? advise`${one}` : one))
    .filter(({ text }) => text !== '');
  const { text, steps } = joined([summary, capitalized(joined(remedies, '; or '))], '. ');
  const published = PUBLISHED.filter((name) => known[name] !== undefined && known[name] !== false);
  return {
    ...classify(code),
    ...Object.fromEntries(published.map((name) => [name, known[name]])),
    text,
    ...(remedies.length > 0 && {
      summary: summary.text,
      ends: remedies.map((one): Ending => ({ ...one, manual: true })),
    }),
    steps: [...steps, ...alternatives(endings ?? []).steps],
    ...(action && { action }),
    ...(endings && { ends: endings }),
  };
}

export interface Outline {
  readonly title: string;
  readonly cause?: string | undefined;
  readonly impact?: string | undefined;
}
/** The parts of a condition that `picket status` prints on separate lines. The condition must include its facts. */
export function outline(one: Condition): Outline {
  if (one.kind === 'state') return { title: one.summary ?? one.text, cause: one.cause };
  const definition: Definition | undefined = isCode(one.code) ? CATALOG[one.code] : undefined;
  if (definition?.title === undefined) return { title: one.summary ?? one.text };
  return { title: definition.title(one), cause: one.cause, impact: definition.impact?.(one) };
}

export function classify(code: Code): Pick<Condition, 'code' | 'kind' | 'severity' | 'area'> {
  const { severity = 'error', area }: Definition = CATALOG[code];
  const kind = code in WAITS ? 'wait' : 'warning';
  return { code, kind, severity: severity === 'critical' ? 'error' : severity, area };
}

/** Whether the condition makes `picket status --check` CRITICAL. */
export function isCritical({ code }: Pick<Condition, 'code'>): boolean {
  const definition: Definition | undefined = isCode(code) ? CATALOG[code] : undefined;
  const severity = Object.hasOwn(STATES, code) ? STATES[code as StateCode][0] : definition?.severity;
  return severity === 'critical';
}

export function isCode(code: unknown): code is Code {
  return typeof code === 'string' && Object.hasOwn(CATALOG, code);
}

/** Compares codes so that the compiler detects a misspelled one. */
export function hasCode({ code }: Pick<Condition, 'code'>, ...codes: readonly (Code | StateCode)[]): boolean {
  return codes.some((one) => one === code);
}

/** Whether every member derives this warning from the ledger or cluster.xml, so that it is not about the node that reports it. */
export function isClusterWide(one: Pick<Condition, 'code'>): boolean {
  return hasCode(
    one,
    'backup.failed',
    'backup.overdue',
    'ledger.record-invalid',
    'restore.interrupted',
    'storage.low',
    'watchdog.drill-failed',
    'watchdog.untested',
  );
}

export function concerns({ node, nodes = [] }: Condition, name: string): boolean {
  return node === name || nodes.includes(name);
}

export function textFields(conditions: readonly Condition[]): TextFields {
  const warnings = conditions.filter(({ kind }) => kind === 'warning');
  const advice = warnings
    .filter(({ steps, since }) => steps.length > 0 || since !== undefined)
    .map((one) => {
      const { text: warning, steps, since, node, cause } = one;
      const isDevice = hasCode(one, 'fence.device-failed');
      // Older clients omit their own advice for a node that is named here.
      const isNamed = isDevice || hasCode(one, 'node.unreadable', 'node.other-key', 'daemon.restarting');
      return {
        warning,
        steps,
        ...(since !== undefined && { since }),
        ...(isNamed && node !== undefined && { node }),
        ...(isDevice && cause !== undefined && { deviceFault: cause }),
      };
    });
  return {
    waits: conditions.filter(({ kind }) => kind === 'wait').map(asWait),
    warnings: warnings.map(({ text }) => text),
    ...(advice.length > 0 && { advice }),
  };
}

export function asWait({
  text,
  service,
  since = 0,
  until = null,
  retries,
  ends = [],
  steps,
}: Condition): Wait {
  return {
    what: text,
    ...(service !== undefined && { service }),
    since,
    until,
    ...(retries === true && { retries }),
    ends: alternatives(ends).text,
    ...(steps.length > 0 && { steps }),
  };
}
