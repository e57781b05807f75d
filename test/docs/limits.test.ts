/** The limits in docs/limits.md: values at a limit are accepted, and values beyond it are rejected or truncated. */
import { existsSync } from 'node:fs';
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readBody } from '#src/api/body.ts';
import { match, parseRequest, textField } from '#src/api/request.ts';
import { checksum } from '#src/base/checksum.ts';
import { FRAME_LIMIT } from '#src/base/ports.ts';
import { LONGEST_CONFIG } from '#src/base/size.ts';
import { createEventLog } from '#src/cluster/base/event-log.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { firstProblems } from '#src/config/reading/problems.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { textProblems } from '#src/reporting/guests/edit-rules.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { broken, complain, SAMPLE } from '#test/config/sample.ts';
import { SILENT } from '#test/host/silent-log.ts';

const MIB = 1024 * 1024;

test('the largest cluster.xml fits in one frame, regardless of its content', () => {
  const text = '"'.repeat(LONGEST_CONFIG);
  const message = JSON.stringify({ text, digest: checksum(text) });
  expect(message.length).toBeLessThan(FRAME_LIMIT - MIB);
});

function messages(text: string): readonly string[] {
  return parseXml(text, 'f').problems.map(({ message }) => message);
}

test('cluster.xml: size and nesting depth', () => {
  const long = (length: number): string => `<a x="${'y'.repeat(length - '<a x=""/>'.length)}"/>`;
  expect(messages(long(7 * MIB))).toEqual([]);
  expect(messages(long(7 * MIB + 1))).toEqual(['the file is 7.01 MiB; the limit for cluster.xml is 7 MiB']);
  // The size is counted in bytes, as the file is sent and stored.
  expect(messages(long(7 * MIB - 1).replace('y', '\u00E4'))).toEqual([]);
  expect(messages(long(7 * MIB).replace('y', '\u00E4'))).toEqual([
    expect.stringContaining('the limit for cluster.xml is 7 MiB'),
  ]);
  const deep = (depth: number): string => `${'<a>'.repeat(depth)}${'</a>'.repeat(depth)}`;
  expect(messages(deep(64))).toEqual([]);
  expect(messages(deep(65))).toEqual(['elements are nested more than 64 levels deep']);
});

test('cluster.xml: parsing stops at the first limit of the structure', () => {
  const wide = (elements: number): string => `<a>${'<b/>'.repeat(elements - 1)}</a>`;
  expect(messages(wide(100_000))).toEqual([]);
  expect(messages(wide(1_000_000))).toEqual(['the file has more than 100000 elements']);
  const element = `<b ${Array.from({ length: 100 }, (_, index) => `c${index}=""`).join(' ')}/>`;
  expect(messages(`<a x="">${element.repeat(4_000)}</a>`)).toEqual([
    'the file has more than 400000 attributes',
  ]);
  expect(messages(`${'<a>'.repeat(1_000_000)}<b c="" c=""/>`)).toEqual([
    'elements are nested more than 64 levels deep',
  ]);
});

test('cluster.xml: a long value is not multiplied', () => {
  const services = Array.from(
    { length: 100 },
    (_, index) => `<service name="x${index}"><process name="x${index}"/></service>`,
  );
  const long = 'x'.repeat(MIB);
  const defaults = `<resource-defaults><process command="${long}"/></resource-defaults>`;
  expect(broken('</rm>', `${defaults}${services.join('')}</rm>`)).toEqual([
    expect.stringContaining('the services exceed 64 MiB'),
  ]);
  const { problems } = parseXml(`<a><b name="${long}">${'<c d="" d=""/>'.repeat(1_000)}</b></a>`, 'f');
  expect(problems.length).toBeLessThan(10);
});

test('messages of a check: errors first', () => {
  const problem = (line: number, severity: ConfigProblem['severity']): ConfigProblem => {
    return { severity, file: 'f', line, column: 1, path: '/', message: `in line ${line}`, hint: undefined };
  };
  const warnings = Array.from({ length: 999 }, (_, index) => problem(index + 1, 'warning'));
  const all = [...warnings, problem(1_000, 'error')];
  expect(firstProblems(all)).toEqual(all);
  const shown = firstProblems([...all, problem(1_001, 'error')]);
  expect(shown).toHaveLength(1_001);
  expect(shown.filter(({ severity }) => severity === 'error')).toHaveLength(3);
  expect(shown.at(-1)?.message).toBe('1 more problem is not shown; fix these first');
});

test('names', () => {
  const cluster = (length: number): readonly string[] =>
    broken('name="pair"', `name="${'x'.repeat(length)}"`);
  expect(cluster(64)).toEqual([]);
  expect(cluster(65)).toEqual([expect.stringContaining('at most 64 letters')]);
  const domain = (length: number): readonly string[] =>
    complain(SAMPLE.replaceAll('"any"', () => `"${'x'.repeat(length)}"`));
  expect(domain(128)).toEqual([]);
  expect(domain(129)[0]).toContain('at most 128');
});

function request(body: string): IncomingMessage {
  const message = new IncomingMessage(new Socket());
  message.push(body);
  message.push(null);
  return message;
}

async function post(path: string, body: object): Promise<void> {
  const found = match('POST', path);
  if (found.kind !== 'route' || found.route.method !== 'POST') throw new Error(`no route matches ${path}`);
  parseRequest(found.route, found.path, new URLSearchParams(), { ...body });
}

test('requests: bodies, texts and lists of names', async () => {
  const body = (length: number): string => `{"x":"${'y'.repeat(length - '{"x":""}'.length)}"}`;
  expect(Object.keys(await readBody(request(body(65_536))))).toEqual(['x']);
  await expect(readBody(request(body(65_537)))).rejects.toThrow('the body exceeds the limit of 65536 bytes');
  expect(textField({ who: 'x'.repeat(256) }, 'who')).toHaveLength(256);
  expect(() => textField({ who: 'x'.repeat(257) }, 'who')).toThrow(
    'who must be a string of 1 to 256 characters',
  );
  const names = (count: number): object => ({
    names: Array.from({ length: count }, (_, index) => `g${index}`),
  });
  await post('/v1/guests/look', names(100));
  await expect(post('/v1/guests/look', names(101))).rejects.toThrow('at most 100 names');
  await post('/v1/backups/end-schedule', { target: 'x'.repeat(4_096) });
  await expect(post('/v1/backups/end-schedule', { target: 'x'.repeat(4_097) })).rejects.toThrow(
    'at most 4096',
  );
  const file = (length: number): object => ({ text: 'x'.repeat(length) });
  await post('/v1/config/diff', file(7 * MIB));
  await expect(post('/v1/config/diff', file(7 * MIB + 1))).rejects.toThrow(
    'the limit for cluster.xml is 7 MiB',
  );
});

test('requests: the structure of a body', async () => {
  const wide = (values: number): string => `{"x":[${'0,'.repeat(values - 2)}0]}`;
  await readBody(request(wide(20_000)));
  await expect(readBody(request(wide(20_001)))).rejects.toThrow('more than 20000 values');
  const deep = (depth: number): string => `{"\\\\":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`;
  await readBody(request(deep(32)));
  await expect(readBody(request(deep(33)))).rejects.toThrow('nested more than 32 levels');
  const text = '"[{,\\'.repeat(30_000);
  expect(await readBody(request(JSON.stringify({ text })), { limit: MIB })).toEqual({ text });
  const names = (count: number): object => ({ who: 'me', names: Array(count).fill('g') });
  await post('/v1/guests/add', names(2_000));
  await expect(post('/v1/guests/add', names(2_001))).rejects.toThrow('at most 2000 names');
});

test('a guest definition: elements and nesting depth', () => {
  const problems = (content: string): string =>
    textProblems('<domain/>', `<domain>${content}</domain>`).join();
  expect(problems('<a/>'.repeat(14_999))).not.toContain('more than');
  expect(problems('<a/>'.repeat(15_000))).toContain('more than 15000 elements');
  const deep = (depth: number): string => `${'<a>'.repeat(depth - 1)}${'</a>'.repeat(depth - 1)}`;
  expect(problems(deep(256))).not.toContain('more than');
  expect(problems(deep(257))).toContain('nested more than 256 levels');
});

test('events: in memory, and in their file', async () => {
  const directory = await tempDirectory();
  const path = join(directory, 'events.jsonl');
  const events = createEventLog({ clock: createClock(), files: createFiles(), log: SILENT, path });
  const emit = (message: string): void => events.emit({ name: 'link.ok', message });
  for (let count = 0; count < 2_000; count++) emit('short');
  expect(events.after(0)).toHaveLength(2_000);
  emit('x'.repeat(4 * MIB));
  expect(events.after(0).map(({ sequence }) => sequence)).toEqual(
    Array.from({ length: 2_000 }, (_, index) => index + 2),
  );
  await events.flush();
  expect(existsSync(`${path}.1`)).toBe(false);
  emit('short');
  await events.flush();
  expect(existsSync(`${path}.1`)).toBe(true);
});
