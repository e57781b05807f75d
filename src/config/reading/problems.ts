/** Collects the problems in a file, so that they can all be reported together. */
import type { Position } from '#src/base/xml/positions.ts';
import type { ConfigProblem } from '../model.ts';

/** An element, or anything else with a position in the file. */
export interface Place {
  readonly at: Position;
  readonly path: string;
}

type Details = Pick<
  ConfigProblem,
  'area' | 'check' | 'timedOut' | 'unfinished' | 'code' | 'prevents' | 'preventsFailover' | 'steps'
>;

export interface Problems {
  error(place: Place, message: string, hint?: string, details?: Details): void;
  /** Reports a structural error, which the schema also rejects. */
  structural(place: Place, message: string, hint?: string): void;
  warning(place: Place, message: string, hint?: string, details?: Details): void;
  readonly list: readonly ConfigProblem[];
}

/**
 * Further problems of a severity are dropped beyond this many characters, because each of thousands of messages can quote
 * the same long name. A problem is counted with a fixed share for its other fields.
 */
const MOST_CHARACTERS = 8 * 1024 * 1024;
const FIXED_SHARE = 100;

export function createProblems(file: string): Problems {
  const list: ConfigProblem[] = [];
  const used = { error: 0, warning: 0 };
  const adder =
    (severity: ConfigProblem['severity'], structural = false) =>
    (place: Place, message: string, hint?: string, details?: Details): void => {
      if (used[severity] > MOST_CHARACTERS) return;
      used[severity] += FIXED_SHARE + place.path.length + message.length + (hint?.length ?? 0);
      const { line, column } = place.at;
      const problem = { severity, file, line, column, path: place.path, message, hint, ...details };
      list.push(structural ? { ...problem, structural: true } : problem);
    };
  return { error: adder('error'), structural: adder('error', true), warning: adder('warning'), list };
}

/** Deduplicates the problems and sorts them by position. At the same position, errors come first. */
export function sortProblems(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const once = new Map(problems.map((problem) => [JSON.stringify(problem), problem]));
  return [...once.values()].toSorted(
    (a, b) =>
      a.line - b.line ||
      a.column - b.column ||
      Number(b.severity === 'error') - Number(a.severity === 'error'),
  );
}

/** Limits the report, so that a mistake copied into every service does not fill the screen or the memory. */
export const MOST_PROBLEMS = 1_000;

/** Truncates the list, preferring errors over warnings, and appends the number of omitted problems. */
export function firstProblems(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const left = problems.length - MOST_PROBLEMS;
  if (left <= 0) return problems;
  const ofSeverity = (wanted: ConfigProblem['severity']): readonly ConfigProblem[] =>
    problems.filter(({ severity }) => severity === wanted);
  const kept = new Set([...ofSeverity('error'), ...ofSeverity('warning')].slice(0, MOST_PROBLEMS));
  const shown = problems.filter((problem) => kept.has(problem));
  const last = shown.at(-1);
  if (last === undefined) return shown;
  const { code: _code, prevents: _prevents, steps: _steps, ...place } = last;
  const message = `${left} more ${left === 1 ? 'problem is' : 'problems are'} not shown; fix these first`;
  return [...shown, { ...place, message, hint: undefined }];
}
