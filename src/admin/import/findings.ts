/** Import findings for the administrator: the assumptions made, and the problems that need a decision. */
import { suggestion } from '#src/base/suggest.ts';

/** A line in one of Heartbeat's files, or the whole file if there is no line number. */
export interface Place {
  readonly file: string;
  /** Line number, 1-based. */
  readonly line: number | undefined;
}

/** How the imported cluster differs from the original when something fails or moves. */
export interface Difference {
  /** Absent if the note is only information. */
  readonly impact?: 'stays-down' | 'restarts' | 'behavior';
  /** The IDs of the affected primitives. */
  readonly resources?: readonly string[];
  /** The IDs of the primitives whose failure has that impact. Absent if the cause is a move or the loss of a node. */
  readonly causes?: readonly string[];
}

export interface Remark extends Place, Difference {
  /** A sentence or two. Never contains a password. */
  readonly message: string;
  /** The ID that `message` begins with, before a colon. */
  readonly subject?: string;
}

export interface Findings {
  /** Informational notes about assumptions and differences. */
  readonly notes: readonly Remark[];
  /** If there are any problems, nothing is written. */
  readonly problems: readonly Remark[];
  note(place: Place, message: string, details?: Omit<Remark, keyof Place | 'message'>): void;
  problem(place: Place, message: string): void;
}

export const COMMENT_HINT = 'if this is the start of a comment, put # before it';

/** Explains why an imported cluster does not get the recommended timing. */
export function longTimeoutNote(timeout: string): string {
  return `${timeout} is kept, and fast failover stays off, so every failover waits that long. To shorten it, see docs/failover-time.md`;
}

export function createFindings(): Findings {
  const notes: Remark[] = [];
  const problems: Remark[] = [];
  return {
    notes,
    problems,
    note: ({ file, line }, message, details) => void notes.push({ file, line, message, ...details }),
    problem: ({ file, line }, message) => void problems.push({ file, line, message }),
  };
}

/** Formats a finding as `ha.cf:12: message`. */
export function formatRemark({ file, line, message }: Remark): string {
  return `${file}${line === undefined ? '' : `:${line}`}: ${message}`;
}

/** Appends the hint, if any: `unknown node "gama" (did you mean "gamma"?)`. */
export function hinted(message: string, hint: string | undefined): string {
  return hint === undefined ? message : `${message} (${hint})`;
}

export function unknownNode(name: string, nodes: readonly string[]): string {
  return hinted(`unknown node "${name}"`, suggestion(name, nodes));
}
