/** Attribute helpers for agents. Parsing is lenient because the configuration has already been validated. */
import { parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import type { Operation } from '#src/config/agent.ts';

export type Attributes = Readonly<Record<string, string>>;

/** Returns `fallback` if the attribute is absent or not a valid duration. */
export function durationOf(attributes: Attributes, name: string, fallback: Millis): Millis {
  const text = attributes[name];
  return text === undefined ? fallback : (parseDuration(text, 'rgmanager') ?? fallback);
}

/** Parses `A=1 B=2` into a record, ignoring tokens without `=`. */
export function variablesOf(text: string | undefined): Attributes {
  const assignments = (text ?? '').split(/\s+/).filter((assignment) => assignment.indexOf('=') > 0);
  return Object.fromEntries(
    assignments.map((assignment) => [
      assignment.slice(0, assignment.indexOf('=')),
      assignment.slice(assignment.indexOf('=') + 1),
    ]),
  );
}

/** Returns the last nonblank line, quoted and abridged to 300 characters, or an empty string. */
export function lastLine(text: string): string {
  const lines = text.split('\n').map((line) => line.trim());
  return quotedOutput(abridgedOutput(lines.findLast((line) => line !== '') ?? '', 300));
}

export function withAttributes(operation: Operation, changes: Attributes): Operation {
  const { resource } = operation;
  return { ...operation, resource: { ...resource, attributes: { ...resource.attributes, ...changes } } };
}
