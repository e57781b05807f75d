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
const LABELS = ['node', 'summary', 'service', 'resource', 'cause'] as const;

/** The part of a condition that is stored. The peers derive its severity from its code. */
export type StoredWarning = Infer<typeof StoredWarning>;
const StoredWarning = object({
  text: text(),
  steps: stepList,
  since: v.optional(number()),
  code: text(),
  node: label,
  summary: optional(text()),
  service: label,
  resource: label,
  cause: label,
  action: optional(Step),
  ends: optional(list(object({ text: text(), steps: stepList, manual: optional(onlyTrue()) }))),
});

/** These limits keep the ledger small however many problems a node detects. */
const MAX_WARNINGS = 20;
const MAX_LENGTH = 1_000;

export const OWN_WARNINGS = defineFact({
  prefix: 'warnings',
  schema: object({ warnings: list(StoredWarning) }),
  normalize({ warnings }) {
    // Thirty guests with one fault must not displace a warning of another kind.
    const firsts =
      warnings.length > MAX_WARNINGS
        ? warnings.filter((one) => one === warnings.find(({ code }) => code === one.code))
        : [];
    return { warnings: [...new Set([...firsts, ...warnings])].slice(0, MAX_WARNINGS).map(limited) };
  },
  isEmpty: ({ warnings }) => warnings.length === 0,
});

function limited({ text, steps, since, code, action, ends, ...facts }: StoredWarning): StoredWarning {
  const short = (value: string): string => abridged(value, MAX_LENGTH);
  return {
    text: short(text),
    steps,
    ...(since !== undefined && { since }),
    code: short(code),
    ...Object.fromEntries(
      LABELS.flatMap((name) => (facts[name] === undefined ? [] : [[name, short(facts[name])]])),
    ),
    ...(action && { action }),
    ...(ends && { ends: ends.map((end) => ({ text: short(end.text), steps: end.steps, manual: true })) }),
  };
}

export function warningsOf(ledger: Ledger, node: NodeId): readonly StoredWarning[] {
  return OWN_WARNINGS.read(ledger, node)?.warnings ?? [];
}
