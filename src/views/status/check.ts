/**
 * `picket status --check`: summarizes the cluster in one line and an exit code, following the plugin convention of Nagios,
 * Icinga, Naemon and Checkmk.
 */
import type { StatusDocument } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import { firstOf, listed } from '#src/conditions/format.ts';
import { isCritical, outline } from '#src/conditions/full-catalog.ts';
import type { StateCode } from '#src/conditions/states.ts';
import type { Condition } from '#src/conditions/types.ts';
import { decisive } from '#src/views/derived/decisive.ts';
import { serviceCounts } from './services.ts';

const CODES = { OK: 0, WARNING: 1, CRITICAL: 2, UNKNOWN: 3 } as const;

export interface Verdict {
  readonly state: keyof typeof CODES;
  readonly code: number;
  readonly reasons: readonly string[];
}

/** The maximum number of reasons or names to list. Any others are only counted. */
const SHOWN = 4;

/** With `brief`, the reasons omit the details that the web page lists in full below them. */
export function check(status: StatusDocument, brief = false): Verdict {
  const found = decisive(status);
  if (found.length > 0)
    return verdict(found.some(isCritical) ? 'CRITICAL' : 'WARNING', reasonsOf(found, brief));
  const started = status.services.filter(({ state }) => state === 'started').length;
  const rest = serviceCounts(status)
    .flatMap(([state, count]) => (state === 'started' ? [] : `, ${count} ${state}`))
    .join('');
  return verdict('OK', [`${status.nodes.length} nodes, ${started} services started${rest}`]);
}

/** The verdict if picketd does not respond. */
export function unknown(why: string): Verdict {
  return verdict('UNKNOWN', [why]);
}

/** `PICKET CRITICAL: ...`. Monitoring systems would parse the text after a `|` as performance data. */
export function checkLine({ state, reasons }: Verdict): string {
  const shown = reasons.slice(0, SHOWN);
  if (reasons.length > SHOWN) shown.push(`and ${reasons.length - SHOWN} more (see picket status)`);
  return oneLine(`PICKET ${state}: ${shown.join('; ')}`).replaceAll('|', '/');
}

function verdict(state: Verdict['state'], reasons: readonly string[]): Verdict {
  return { state, code: CODES[state], reasons };
}

function reasonsOf(conditions: readonly Condition[], brief: boolean): readonly string[] {
  const sorted = [...conditions.filter(isCritical), ...conditions.filter((one) => !isCritical(one))];
  return [...Map.groupBy(sorted, ({ code }) => code).values()].flatMap((same) => {
    const phrase = PHRASES[same[0]?.code as keyof typeof PHRASES];
    return phrase?.(same) ?? same.flatMap((one) => (brief ? headline(one) : one.text));
  });
}

function headline(one: Condition): string | readonly string[] {
  const isShort = hasCode(one, 'redundancy.lost', 'redundancy.reduced') && one.steps.length === 0;
  return isCritical(one) ? outline(one).title : isShort ? one.text : [];
}

type Phrase = (same: readonly Condition[]) => string | readonly string[];

/** One reason for all conditions with the same code. Any other condition is a reason of its own. */
const PHRASES: Readonly<Partial<Record<Code | StateCode, Phrase>>> = {
  'cluster.maintenance': () => 'the cluster is in maintenance',
  'cluster.locked': () => 'the cluster is locked',
  'service.failed': services('failed'),
  'service.down': services('not started'),
  'service.unstable': services('failing repeatedly'),
  'service.partial': services('partially started'),
  'service.unmanaged': services('frozen'),
  'service.yielded': services('yielded'),
  'service.in-transition': services('in transition'),
  'fence.unarmed': nodes('cannot be fenced'),
  'fence.partly-armed': nodes('can only be fenced from some nodes'),
  // These two always accompany a condition about the view, a lost node or the redundancy.
  'service.unknown': () => [],
  'node.offline': () => [],
};

/** `2 services failed: service:a, service:b`. */
function services(what: string): Phrase {
  return (same) => {
    const ids = [...new Set(same.flatMap(({ service }) => service ?? []))];
    return `${ids.length} ${ids.length === 1 ? 'service' : 'services'} ${what}: ${firstOf(ids, SHOWN)}`;
  };
}

function nodes(what: string): Phrase {
  return (same) => `${listed(same.flatMap(({ node }) => node ?? []))} ${what}`;
}
