/**
 * What a node has found wrong with itself, such as its cluster.xml, kept in the ledger (`warnings:ID`): whoever asks another
 * node reads it there as well. Pure.
 */

import type { Warning } from '#src/api/types/status.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Value of the record. */
export interface WarningsRecord {
  readonly warnings: readonly Warning[];
}

/** The ledger must stay small, whatever a node finds. */
const MOST = 20;
const LONGEST = 1_000;

export function warningsKey(node: NodeId): string {
  return `warnings:${node}`;
}

export function warningsRecord(warnings: readonly Warning[]): WarningsRecord {
  const told = warnings.slice(0, MOST).map(({ text, steps, since, subject }) => ({
    text: text.slice(0, LONGEST),
    steps,
    ...(typeof since === 'number' && { since }),
    ...(typeof subject === 'string' && { subject: subject.slice(0, LONGEST) }),
  }));
  return { warnings: told };
}

export function warningsOf(ledger: Ledger, node: NodeId): readonly Warning[] {
  return read(ledger.get(warningsKey(node))?.value)?.warnings ?? [];
}

/** Record from a member's report; undefined when the text is none. */
export function readWarnings(text: string): WarningsRecord | undefined {
  try {
    return read(JSON.parse(text));
  } catch {
    return undefined;
  }
}

export function sameWarnings(a: readonly Warning[], b: readonly Warning[]): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Checks each field: another version may have written the record. */
function read(value: unknown): WarningsRecord | undefined {
  const { warnings } = (value ?? {}) as { readonly warnings?: unknown };
  return Array.isArray(warnings) ? warningsRecord(warnings.filter(isWarning)) : undefined;
}

function isWarning(value: unknown): value is Warning {
  const { text, steps } = (value ?? {}) as { readonly text?: unknown; readonly steps?: unknown };
  return typeof text === 'string' && Array.isArray(steps) && steps.every(isStep);
}

function isStep(value: unknown): value is Step {
  const { command } = (value ?? {}) as { readonly command?: unknown };
  return Array.isArray(command) && command.every((word) => typeof word === 'string');
}
