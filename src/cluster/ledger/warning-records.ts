/**
 * The problems that a node has detected locally, for example in its cluster.xml. They are kept in the ledger
 * (`warnings:ID`), so that every node can report them.
 */

import type { Advice } from '#src/conditions/advise.ts';
import { legacySubject } from '#src/conditions/legacy.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import { parseJson } from '#src/host/json.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Releases up to eb1dfd59 write and keep only `text`, `steps`, `since` and `subject`. */
export interface StoredWarning
  extends Pick<
    Condition,
    'text' | 'steps' | 'since' | 'node' | 'summary' | 'action' | 'service' | 'resource' | 'cause' | 'ends'
  > {
  readonly code?: string;
  readonly subject?: string;
}

export interface WarningsRecord {
  readonly warnings: readonly StoredWarning[];
}

/** These limits keep the ledger small however many problems a node detects. */
const MAX_WARNINGS = 20;
const MAX_LENGTH = 1_000;

export function warningsKey(node: NodeId): string {
  return `warnings:${node}`;
}

export function warningsRecord(warnings: readonly StoredWarning[]): WarningsRecord {
  const stored = warnings
    .slice(0, MAX_WARNINGS)
    .map(({ text, steps, since, subject, code, node, summary, action, service, resource, cause, ends }) => ({
      text: text.slice(0, MAX_LENGTH),
      steps,
      ...(typeof since === 'number' && { since }),
      ...Object.fromEntries(
        Object.entries({
          subject: subject ?? legacySubject(code, node),
          code,
          node,
          summary,
          service,
          resource,
          cause,
        }).flatMap(([name, value]) =>
          typeof value === 'string' ? [[name, value.slice(0, MAX_LENGTH)] as const] : [],
        ),
      ),
      ...(isStep(action) && { action }),
      ...(Array.isArray(ends) && {
        ends: ends
          .filter(isAdvice)
          .map((end) => ({ text: end.text.slice(0, MAX_LENGTH), steps: end.steps, manual: true as const })),
      }),
    }));
  return { warnings: stored };
}

export function warningsOf(ledger: Ledger, node: NodeId): readonly StoredWarning[] {
  return read(ledger.get(warningsKey(node))?.value)?.warnings ?? [];
}

export function readWarnings(text: string): WarningsRecord | undefined {
  return parseJson(text, read);
}

/**
 * Compares only the fields that every release stores. Otherwise the record would be resent forever to an older
 * coordinator, which drops the other fields.
 */
export function sameWarnings(a: readonly StoredWarning[], b: readonly StoredWarning[]): boolean {
  const [first, second] = [a, b].map((all) =>
    JSON.stringify(all.map(({ text, steps, since }) => [text, steps, since])),
  );
  return first === second;
}

/** Checks each field, because another version may have written the record. */
function read(value: unknown): WarningsRecord | undefined {
  const { warnings } = (value ?? {}) as { readonly warnings?: unknown };
  return Array.isArray(warnings) ? warningsRecord(warnings.filter(isAdvice)) : undefined;
}

function isAdvice(value: unknown): value is Advice {
  const { text, steps } = (value ?? {}) as { readonly text?: unknown; readonly steps?: unknown };
  return typeof text === 'string' && Array.isArray(steps) && steps.every(isStep);
}

export function isStep(value: unknown): value is Step {
  const { command } = (value ?? {}) as { readonly command?: unknown };
  return Array.isArray(command) && command.every((argument) => typeof argument === 'string');
}
