/** The route of `picket report`: the part of one node, gathered first, then fetched in pieces. */
import type { ReportAnswer, ReportRequest } from '#src/api/types/report.ts';
import { countField, onlyFields } from './body.ts';
import { ProblemError, problem } from './problem.ts';
import type { Call, Route } from './route.ts';

export const REPORT_ROUTES: readonly Route[] = [
  { method: 'POST', path: '/v1/nodes/{name}/report', answer: report },
];

function report({ control, path, body }: Call): Promise<ReportAnswer> {
  return control.report.ask(path['name'] ?? '', request(body));
}

function request(body: Call['body']): ReportRequest {
  onlyFields(body, ['from', 'to', 'part', 'piece']);
  const [from, to, part, piece] = ['from', 'to', 'part', 'piece'].map((name) =>
    countField(body, name, Number.MAX_SAFE_INTEGER),
  );
  if (from !== undefined && to !== undefined) return { from, to };
  if (part !== undefined && piece !== undefined) return { part, piece };
  throw new ProblemError(problem(400, 'from and to are missing, in ms since 1970; or part and piece'));
}
