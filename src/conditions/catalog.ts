/**
 * Creates the conditions of the core from their codes and facts, and renders the text fields of the status from them.
 * full-catalog.ts adds those of the reporter and the commands.
 */
import type { Millis } from '#src/base/ports.ts';
import { advise, alternatives, capitalized, joined } from './advise.ts';
import type { Facts, Fault } from './fault.ts';
import type { REPORTED_WAITS } from './reported-waits.ts';
import type { REPORTED_WARNINGS } from './reported-warnings.ts';
import type { StateCode } from './states.ts';
import type { Condition, Definition, Ending, TextFields, Wait } from './types.ts';
import { WAITS } from './waits.ts';
import { WARNINGS } from './warnings.ts';

const CORE = { ...WARNINGS, ...WAITS };

type Waits = typeof WAITS & typeof REPORTED_WAITS;
type Catalog = typeof WARNINGS & typeof REPORTED_WARNINGS & Waits;
export type Code = keyof Catalog;

export type FactsOf<C extends Code> = Parameters<Catalog[C]['render']>[0] &
  Facts &
  (C extends keyof Waits ? { readonly since: Millis } : unknown);

export type Classification = Pick<Condition, 'code' | 'kind' | 'severity' | 'area'>;

const PUBLISHED: readonly (keyof Facts)[] = [
  'node',
  'nodes',
  'alive',
  'idle',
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
  'drbd',
];

export function condition<C extends keyof typeof CORE>(code: C, facts: FactsOf<C>): Condition {
  return rendered(classified(code, CORE[code], code in WAITS), CORE[code], facts);
}

export function classified(
  code: Code,
  { severity = 'error', area }: Definition,
  isWait: boolean,
): Classification {
  return {
    code,
    kind: isWait ? 'wait' : 'warning',
    severity: severity === 'critical' ? 'error' : severity,
    area,
  };
}

export function rendered(
  classification: Classification,
  { render, title, impact }: Definition,
  facts: Facts,
): Condition {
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
    ...classification,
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

/** Compares codes so that the compiler detects a misspelled one. */
export function hasCode({ code }: Pick<Condition, 'code'>, ...codes: readonly (Code | StateCode)[]): boolean {
  return codes.some((one) => one === code);
}

/** Faults with the same identity are the same problem, even if their texts differ. */
export function identityOf({
  code,
  node,
  service,
  resource,
  link,
  device,
}: Facts & Pick<Fault, 'code'>): string {
  return [code, node, service, resource, link, device].join('\n');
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
