/** Formats cluster.xml problems for a terminal or a log. */
import type { ConfigProblem } from '../model.ts';

/**
 * Returns one line per problem, errors first and otherwise in input order. For example: `cluster.xml:4:24: error:
 * service "web": unknown attribute "recovry" (did you mean "recovery"?)`. A syntax error is followed by its excerpt.
 */
export function formatProblems(problems: readonly ConfigProblem[]): readonly string[] {
  const errors = problems.filter((problem) => problem.severity === 'error');
  const warnings = problems.filter((problem) => problem.severity === 'warning');
  return [...errors, ...warnings].flatMap((problem) => [
    formatProblem(problem),
    ...(problem.excerpt ?? []).map((line) => `  | ${line}`),
  ]);
}

export function formatProblem(problem: ConfigProblem): string {
  const { file, line, column, severity, message, hint } = problem;
  return `${file}:${line}:${column}: ${severity}: ${message}${hint === undefined ? '' : ` (${hint})`}`;
}

/** Lists the problems of several hosts. Identical lines are merged because most hosts in a cluster are alike. */
export function findingLines(
  checks: readonly { readonly node: string; readonly problems: readonly ConfigProblem[] | null }[],
): readonly string[] {
  const findings = checks
    .toSorted((a, b) => a.node.localeCompare(b.node))
    .flatMap(({ node, problems }) => formatProblems(problems ?? []).map((line) => ({ node, line })));
  return [...Map.groupBy(findings, ({ line }) => line)].map(
    ([line, nodes]) => `${nodes.map(({ node }) => node).join(', ')}: ${line}`,
  );
}
