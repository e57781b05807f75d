/** Collects the problems of a file, so that the administrator sees all of them at once. */

import type { Position } from '#src/config/xml/positions.ts';
import type { ConfigProblem } from './model.ts';

/** An element, or anything else with a place in the file. */
export interface Place {
  readonly at: Position;
  readonly path: string;
}

type Details = Pick<ConfigProblem, 'area' | 'code' | 'steps'>;

export interface Problems {
  error(place: Place, message: string, hint?: string, details?: Details): void;
  /** An error of form: the schema refuses the file for it too. */
  structural(place: Place, message: string, hint?: string): void;
  warning(place: Place, message: string, hint?: string, details?: Details): void;
  readonly list: readonly ConfigProblem[];
}

export function createProblems(file: string): Problems {
  const list: ConfigProblem[] = [];
  const adder =
    (severity: ConfigProblem['severity'], structural = false) =>
    (place: Place, message: string, hint?: string, details?: Details): void => {
      const { line, column } = place.at;
      const problem = { severity, file, line, column, path: place.path, message, hint, ...details };
      list.push(structural ? { ...problem, structural: true } : problem);
    };
  return { error: adder('error'), structural: adder('error', true), warning: adder('warning'), list };
}

/** The problems in the order of the file, each once; at one place errors come first. */
export function sortProblems(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const once = new Map(problems.map((problem) => [JSON.stringify(problem), problem]));
  return [...once.values()].toSorted(
    (a, b) =>
      a.line - b.line ||
      a.column - b.column ||
      Number(b.severity === 'error') - Number(a.severity === 'error'),
  );
}

/** Most problems that are reported: a slip copied into every service should not fill the screen, or the memory. */
const MOST_PROBLEMS = 1_000;

/** The first problems, errors before warnings, in their order; the last one says how many there are. */
export function firstProblems(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  const left = problems.length - MOST_PROBLEMS;
  if (left <= 0) return problems;
  const ofSeverity = (wanted: ConfigProblem['severity']): readonly ConfigProblem[] =>
    problems.filter(({ severity }) => severity === wanted);
  const kept = new Set([...ofSeverity('error'), ...ofSeverity('warning')].slice(0, MOST_PROBLEMS));
  const shown = problems.filter((problem) => kept.has(problem));
  const last = shown.at(-1);
  if (last === undefined) return shown;
  const { code: _code, steps: _steps, ...place } = last;
  const message = `and ${left} more of such problems: mend these first`;
  return [...shown, { ...place, message, hint: undefined }];
}
