/**
 * The problems that a node has detected locally, for example in its cluster.xml. They are kept in the ledger
 * (`warnings:ID`), so that every node can report them.
 */

import * as v from 'valibot';
import { type Infer, list, number, object, onlyTrue, optional, text } from '#src/api/types/schema.ts';
import { Step, steps as stepList } from '#src/api/types/step.ts';
import { abridged } from '#src/base/safe-text.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

const label = v.optional(text());

export type StoredWarning = Infer<typeof StoredWarning>;
const StoredWarning = object({
  text: text(),
  steps: stepList,
  since: v.optional(number()),
  code: optional(text()),
  node: label,
  summary: optional(text()),
  service: label,
  resource: label,
  cause: label,
  action: optional(Step),
  ends: optional(list(object({ text: text(), steps: stepList, manual: optional(onlyTrue()) }))),
});

export type WarningsRecord = Infer<typeof WarningsRecord>;
const WarningsRecord = object({ warnings: list(StoredWarning) });

/** These limits keep the ledger small however many problems a node detects. */
const MAX_WARNINGS = 20;
const MAX_LENGTH = 1_000;

export const OWN_WARNINGS = defineFact({
  prefix: 'warnings',
  schema: WarningsRecord,
  normalize: ({ warnings }) => warningsRecord(warnings),
  isEmpty: ({ warnings }) => warnings.length === 0,
});

export function warningsRecord(warnings: readonly StoredWarning[]): WarningsRecord {
  // Thirty guests with one fault must not displace a warning of another kind.
  const firsts =
    warnings.length > MAX_WARNINGS
      ? warnings.filter((one) => one === warnings.find(({ code }) => code === one.code))
      : [];
  const stored = [...new Set([...firsts, ...warnings])]
    .slice(0, MAX_WARNINGS)
    .map(({ text, steps, since, code, node, summary, action, service, resource, cause, ends }) => ({
      text: abridged(text, MAX_LENGTH),
      steps,
      ...(since !== undefined && { since }),
      ...Object.fromEntries(
        Object.entries({ code, node, summary, service, resource, cause }).flatMap(([name, value]) =>
          typeof value === 'string' ? [[name, abridged(value, MAX_LENGTH)] as const] : [],
        ),
      ),
      ...(action && { action }),
      ...(ends && {
        ends: ends.map((end) => ({
          text: abridged(end.text, MAX_LENGTH),
          steps: end.steps,
          manual: true as const,
        })),
      }),
    }));
  return { warnings: stored };
}

export function warningsOf(ledger: Ledger, node: NodeId): readonly StoredWarning[] {
  return OWN_WARNINGS.read(ledger, node)?.warnings ?? [];
}
