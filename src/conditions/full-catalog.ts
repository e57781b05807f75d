/** Creates and classifies the conditions of every code, for the reporter, the views and the commands. */
import { type Classification, type Code, classified, type FactsOf, hasCode, rendered } from './catalog.ts';
import { REPORTED_WAITS } from './reported-waits.ts';
import { REPORTED_WARNINGS } from './reported-warnings.ts';
import { STATES, type StateCode } from './states.ts';
import type { Condition, Definition } from './types.ts';
import { WAITS } from './waits.ts';
import { WARNINGS } from './warnings.ts';

export const ALL_WARNINGS = { ...WARNINGS, ...REPORTED_WARNINGS };
export const ALL_WAITS = { ...WAITS, ...REPORTED_WAITS };
const CATALOG: Readonly<Record<Code, Definition>> = { ...ALL_WARNINGS, ...ALL_WAITS };

export function condition<C extends Code>(code: C, facts: FactsOf<C>): Condition {
  return rendered(classify(code), CATALOG[code], facts);
}

export function classify(code: Code): Classification {
  return classified(code, CATALOG[code], code in ALL_WAITS);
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

/** Whether the condition makes `picket status --check` CRITICAL. */
export function isCritical({ code }: Pick<Condition, 'code'>): boolean {
  const definition: Definition | undefined = isCode(code) ? CATALOG[code] : undefined;
  const severity = Object.hasOwn(STATES, code) ? STATES[code as StateCode][0] : definition?.severity;
  return severity === 'critical';
}

export function isCode(code: unknown): code is Code {
  return typeof code === 'string' && Object.hasOwn(CATALOG, code);
}

/** Whether every member derives this warning from the ledger or cluster.xml, so that it is not about the node that reports it. */
export function isClusterWide(one: Pick<Condition, 'code'>): boolean {
  return hasCode(
    one,
    'backup.failed',
    'backup.overdue',
    'ledger.record-invalid',
    'restore.interrupted',
    'snapshot.failed',
    'storage.low',
    'watchdog.drill-failed',
    'watchdog.untested',
  );
}

export function concerns({ node, nodes = [] }: Condition, name: string): boolean {
  return node === name || nodes.includes(name);
}
