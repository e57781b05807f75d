/** Findings of an import, for the administrator: what it assumed, and what it can't decide alone. */

/** A line of one of Heartbeat's files; without a number the file as a whole. */
export interface Place {
  readonly file: string;
  /** Line number, 1-based. */
  readonly line: number | undefined;
}

export interface Finding extends Place {
  /** A sentence or two. Never holds a password. */
  readonly message: string;
}

export interface Findings {
  /** Assumptions and differences, for reading. */
  readonly notes: readonly Finding[];
  /** Problems: with any of them nothing is written. */
  readonly problems: readonly Finding[];
  note(place: Place, message: string): void;
  problem(place: Place, message: string): void;
}

export const REMARK_HINT = 'if a remark begins there, write # before it';

export function createFindings(): Findings {
  const notes: Finding[] = [];
  const problems: Finding[] = [];
  return {
    notes,
    problems,
    note: ({ file, line }, message) => void notes.push({ file, line, message }),
    problem: ({ file, line }, message) => void problems.push({ file, line, message }),
  };
}

/** `ha.cf:12: auto_failback legacy became on`. */
export function formatFinding({ file, line, message }: Finding): string {
  return `${file}${line === undefined ? '' : `:${line}`}: ${message}`;
}

/** `there is no node "gama" (did you mean "gamma"?)`: the hint only where there is one. */
export function hinted(message: string, hint: string | undefined): string {
  return hint === undefined ? message : `${message} (${hint})`;
}
