/** Routes of the configuration: show it and its earlier versions, compare and check a file, and put one in force. */
import { LONGEST_CONFIG, TOO_LONG_HINT, tooLong } from '#src/config/size.ts';
import { countField, flagField, onlyFields, textField } from './body.ts';
import { ProblemError, problem, pushProblem } from './problem.ts';
import type { Call, Route } from './route.ts';

/** Largest body: the longest cluster.xml as JSON, and the other fields. */
const BODY_LIMIT = 2 * LONGEST_CONFIG + 64 * 1024;

export const CONFIG_ROUTES: readonly Route[] = [
  { method: 'GET', path: '/v1/config', answer: show, confidential: true },
  {
    method: 'GET',
    path: '/v1/config/history',
    answer: async ({ control }) => ({ versions: await control.configHistory() }),
    confidential: true,
  },
  { method: 'POST', path: '/v1/config/diff', answer: diff, bodyLimit: BODY_LIMIT },
  { method: 'POST', path: '/v1/config/check', answer: check, bodyLimit: BODY_LIMIT },
  { method: 'POST', path: '/v1/config/push', answer: push, bodyLimit: BODY_LIMIT },
  { method: 'POST', path: '/v1/config/restore', answer: restore },
];

async function show({ control, query }: Call): Promise<unknown> {
  const wanted = query.get('version');
  if (wanted !== null && !/^\d{1,15}$/.test(wanted))
    throw new ProblemError(problem(400, 'version must be a whole number'));
  const found = await control.config(wanted === null ? undefined : Number(wanted));
  if (found === undefined)
    throw new ProblemError(problem(404, `this node does not have version ${wanted} of cluster.xml`));
  return found;
}

async function diff({ control, body }: Call): Promise<unknown> {
  onlyFields(body, ['text', 'name']);
  return control.configDiff(fileText(body), textField(body, 'name') ?? 'cluster.xml');
}

async function check({ control, body }: Call): Promise<unknown> {
  onlyFields(body, ['text', 'name']);
  return control.configCheck(fileText(body), textField(body, 'name') ?? 'cluster.xml');
}

async function push({ control, body }: Call): Promise<unknown> {
  onlyFields(body, ['text', 'name', 'who', 'why']);
  const who = personField(body);
  const name = textField(body, 'name');
  const command = { text: fileText(body), who, why: textField(body, 'why') ?? '' };
  const result = await control.configPush(name === undefined ? command : { ...command, name });
  if (!result.ok) throw new ProblemError(pushProblem(result));
  return result;
}

async function restore({ control, body }: Call): Promise<unknown> {
  onlyFields(body, ['version', 'file', 'who', 'why']);
  const person = { who: personField(body), why: textField(body, 'why') ?? '' };
  const version = countField(body, 'version', Number.MAX_SAFE_INTEGER);
  const file = flagField(body, 'file') ?? false;
  if (file === (version !== undefined))
    throw new ProblemError(problem(400, 'give either version, the one to restore, or "file": true'));
  const result = await control.configRestore(
    version === undefined ? { file: true, ...person } : { version, ...person },
  );
  if (!result.ok) throw new ProblemError(pushProblem(result));
  return result;
}

function personField(body: Call['body']): string {
  const who = textField(body, 'who');
  if (who === undefined)
    throw new ProblemError(problem(400, 'who is missing: the person who changes it, for the record'));
  return who;
}

function fileText(body: Call['body']): string {
  const text = body['text'];
  if (typeof text !== 'string' || text === '')
    throw new ProblemError(problem(400, 'text is missing: what stands in cluster.xml'));
  const long = tooLong(Buffer.byteLength(text));
  if (long !== undefined) throw new ProblemError(problem(413, `${long} (${TOO_LONG_HINT})`));
  return text;
}
