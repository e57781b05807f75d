/** The table of routes: which path and method does what. The server, the OpenAPI document and its test read it. */

import type { CommandResult, ServiceVerb } from '#src/api/types/commands.ts';
import type { Explanation, Why } from '#src/api/types/status.ts';
import { flagField, onlyFields, textField } from './body.ts';
import { CONFIG_ROUTES } from './config-routes.ts';
import { DRBD_ROUTES } from './drbd-routes.ts';
import { GUEST_ROUTES } from './guest-routes.ts';
import { METRICS_TYPE } from './metrics/exposition.ts';
import { renderMetrics } from './metrics/metrics.ts';
import { openApi } from './openapi.ts';
import { ProblemError, problem, reloadProblem, successOf } from './problem.ts';
import { REPORT_ROUTES } from './report-routes.ts';
import { RESTRICT_ROUTES } from './restrict-routes.ts';
import type { Call, ReadControl, Route } from './route.ts';

export const SERVICE_VERBS: readonly ServiceVerb[] = [
  'enable',
  'disable',
  'stop',
  'restart',
  'relocate',
  'migrate',
  'convalesce',
  'freeze',
  'thaw',
];

export const ROUTES: readonly Route[] = [
  { method: 'GET', path: '/v1/status', answer: ({ control }) => control.status() },
  {
    method: 'GET',
    path: '/v1/events',
    answer: async ({ control, query }) => ({ events: await control.events(sequence(query, 'after') ?? 0) }),
  },
  { method: 'GET', path: '/v1/events/stream', answer: 'stream' },
  { method: 'GET', path: '/metrics', type: METRICS_TYPE, answer: ({ control }) => renderMetrics(control) },
  { method: 'GET', path: '/v1/openapi.json', answer: () => openApi() },
  { method: 'GET', path: '/v1/services/{id}/explain', answer: explain },
  { method: 'GET', path: '/v1/why/{name}', answer: why },
  { method: 'POST', path: '/v1/services/{id}/{verb}', answer: service },
  { method: 'POST', path: '/v1/nodes/{name}/fence', answer: fence },
  { method: 'POST', path: '/v1/nodes/{name}/fence-test', answer: fenceTest },
  { method: 'POST', path: '/v1/nodes/{name}/confirm-down', answer: confirmDown },
  ...RESTRICT_ROUTES,
  ...CONFIG_ROUTES,
  ...DRBD_ROUTES,
  ...GUEST_ROUTES,
  { method: 'POST', path: '/v1/doctor', answer: doctor },
  ...REPORT_ROUTES,
  { method: 'POST', path: '/v1/reload', answer: reload },
  { method: 'POST', path: '/v1/restart', answer: restart },
];

/** A sequence number in the query; undefined when absent. Throws ProblemError 400. */
export function sequence(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (!/^\d{1,15}$/.test(text)) {
    throw new ProblemError(
      problem(400, `${name} must be a whole number, not ${JSON.stringify(text.slice(0, 40))}`),
    );
  }
  return Number(text);
}

async function service({ control, path, body }: Call): Promise<CommandResult> {
  const verb = SERVICE_VERBS.find((known) => known === path['verb']);
  if (verb === undefined) {
    throw new ProblemError(
      problem(404, `no such operation on a service; there are ${SERVICE_VERBS.join(', ')}`),
    );
  }
  onlyFields(body, ['node', 'prefer', 'who', 'althoughUnclear']);
  const [node, prefer, who] = ['node', 'prefer', 'who'].map((name) => textField(body, name));
  if (node !== undefined && verb !== 'enable' && verb !== 'relocate' && verb !== 'migrate') {
    throw new ProblemError(problem(400, `${verb} takes no node; enable, relocate and migrate do`));
  }
  if (prefer !== undefined && (verb !== 'enable' || node !== undefined)) {
    throw new ProblemError(problem(400, 'prefer is for enable without a node'));
  }
  const althoughUnclear = flagField(body, 'althoughUnclear') ?? false;
  if (althoughUnclear && verb !== 'disable')
    throw new ProblemError(problem(400, 'althoughUnclear is for disable'));
  const id = path['id'] ?? '';
  const wanted = { ...(node && { node }), ...(prefer && { prefer }), ...(who && { who }) };
  const word = althoughUnclear ? { althoughUnclear } : {};
  return successOf(await control.service({ verb, service: id, ...wanted, ...word }));
}

async function fence({ control, path, body }: Call): Promise<CommandResult> {
  onlyFields(body, ['action']);
  const action = textField(body, 'action') ?? 'reboot';
  if (action !== 'off' && action !== 'reboot') {
    throw new ProblemError(problem(400, 'action must be off or reboot'));
  }
  return successOf(await control.fence({ node: path['name'] ?? '', action }));
}

/** A test that found a problem was carried out all the same: its result is an answer, not a problem document. */
async function fenceTest({ control, path, body }: Call): Promise<CommandResult> {
  onlyFields(body, ['who']);
  const who = textField(body, 'who');
  const result = await control.fenceTest({ node: path['name'] ?? '', ...(who && { who }) });
  return result.paths.length > 0 ? result : successOf(result);
}

async function confirmDown({ control, path, body }: Call): Promise<CommandResult> {
  onlyFields(body, ['who', 'althoughPowerIsOn']);
  const who = textField(body, 'who');
  if (who === undefined)
    throw new ProblemError(problem(400, 'who is missing: the person who confirms it, for the record'));
  const althoughPowerIsOn = flagField(body, 'althoughPowerIsOn') ?? false;
  return successOf(
    await control.confirmDown({
      node: path['name'] ?? '',
      who,
      ...(althoughPowerIsOn && { althoughPowerIsOn }),
    }),
  );
}

/** A POST, since it starts programs on every node, which not everybody on the host may cause. */
function doctor({ control, body }: Call): Promise<unknown> {
  onlyFields(body, []);
  return control.doctor.look();
}

async function reload({ control, query, body }: Call): Promise<unknown> {
  onlyFields(body, []);
  const wait = query.get('wait') ?? 'true';
  if (wait !== 'true' && wait !== 'false') throw new ProblemError(problem(400, 'wait must be true or false'));
  const result = await control.reload(wait === 'true');
  if (!result.ok) throw new ProblemError(reloadProblem(result));
  return result;
}

async function restart({ control, body }: Call): Promise<unknown> {
  onlyFields(body, []);
  const result = await control.restart();
  if (!result.ok) throw new ProblemError(problem(409, result.message));
  return result;
}

export type Match =
  | { readonly kind: 'route'; readonly route: Route; readonly path: Readonly<Record<string, string>> }
  | { readonly kind: 'wrong-method'; readonly allowed: readonly string[] }
  | { readonly kind: 'none' };

/** Finds the route of a request. HEAD counts as GET. Throws ProblemError 400 for a path that can't be decoded. */
export function match(method: string, pathname: string): Match {
  const wanted = method === 'HEAD' ? 'GET' : method;
  const allowed: string[] = [];
  for (const route of ROUTES) {
    const path = capture(route.path, pathname);
    if (path === undefined) continue;
    if (route.method === wanted) return { kind: 'route', route, path };
    allowed.push(route.method);
  }
  return allowed.length > 0 ? { kind: 'wrong-method', allowed } : { kind: 'none' };
}

function capture(pattern: string, pathname: string): Readonly<Record<string, string>> | undefined {
  const wanted = pattern.split('/');
  const given = pathname.split('/');
  if (wanted.length !== given.length) return undefined;
  const found: Record<string, string> = {};
  for (const [index, part] of wanted.entries()) {
    const text = given[index] ?? '';
    if (!part.startsWith('{')) {
      if (part !== text) return undefined;
    } else {
      if (text === '') return undefined;
      found[part.slice(1, -1)] = decode(text);
    }
  }
  return found;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new ProblemError(problem(400, 'the path has a broken % escape'));
  }
}

/** Answers `picket explain`: a question, so the read-only socket answers it as well. */
async function explain({
  control,
  path,
}: Call<ReadControl>): Promise<{ readonly explanations: readonly Explanation[] }> {
  const result = await control.explain(path['id'] ?? '');
  successOf(result);
  return { explanations: result.explanations };
}

/** Answers `picket why`, for everyone as well. */
async function why({ control, path }: Call<ReadControl>): Promise<{ readonly answers: readonly Why[] }> {
  const result = await control.why(path['name'] ?? '');
  successOf(result);
  return { answers: result.answers };
}
