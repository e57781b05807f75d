/** The schema for editors and the check agree on the structure of a file. Both derive from one grammar. */
import { execFile } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { agents as realAgents } from '#src/agents/registry.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { loadConfig } from '#src/config/load.ts';
import { formatProblem } from '#src/config/reading/report.ts';
import { thorough } from '#test/runner/full-length.ts';
import { relaxNg } from '../../tools/grammar/relax-ng.ts';
import { grammarSamples } from './grammar-samples.ts';
import { mutations } from './mutations.ts';
import { SAMPLE, agents as sampleAgents } from './sample.ts';

const FILES = globSync([
  'cluster.xml.example',
  'test/{config/files,rgmanager}/*.conf',
  'test/config/files/*.xml',
  'test/scenarios/clusters/*.xml',
]);
const MUTATED = [
  'cluster.xml.example',
  'test/config/files/rhel6-two-node.conf',
  'test/config/files/additions.xml',
];
/** Thousands of files on a machine that may be busy. */
const TIMEOUT_MS = 400_000;
/** Files for one call of xmllint. */
const BATCH = 400;

let directory = '';
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'picket-schema-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

/** Which of the texts the schema accepts. */
async function valid(texts: readonly string[], agents: AgentRegistry): Promise<readonly boolean[]> {
  const place = mkdtempSync(join(directory, 'run-'));
  const schema = join(place, 'cluster.rng');
  writeFileSync(schema, relaxNg(agents));
  const files = texts.map((text, index) => {
    const path = join(place, `${index}.xml`);
    writeFileSync(path, text);
    return path;
  });
  const accepted = new Set<string>();
  const judged = new Set<string>();
  for (let from = 0; from < files.length; from += BATCH) {
    const expected = await xmllint(['--noout', '--relaxng', schema, ...files.slice(from, from + BATCH)]);
    for (const [, path = '', verdict] of expected.matchAll(/^(\S+) (validates|fails to validate)$/gm)) {
      judged.add(path);
      if (verdict === 'validates') accepted.add(path);
    }
  }
  expect(judged.size).toBe(files.length);
  return files.map((path) => accepted.has(path));
}

function xmllint(args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('xmllint', args, { maxBuffer: 2 ** 28, timeout: 120_000 }, (error, _stdout, stderr) => {
      if (error !== null && typeof error.code !== 'number') reject(error);
      else resolve(stderr);
    });
  });
}

/** The first structural error that the check reports, if any. */
function formError(text: string, agents: AgentRegistry): string | undefined {
  const problem = loadConfig(text, 'file', agents).problems.find(({ structural }) => structural === true);
  return problem === undefined ? undefined : formatProblem(problem);
}

/** Describes the files on which the schema and the check disagree. */
async function differences(
  cases: readonly { readonly title: string; readonly text: string }[],
  agents: AgentRegistry,
): Promise<readonly string[]> {
  const verdicts = await valid(
    cases.map(({ text }) => text),
    agents,
  );
  return cases.flatMap(({ title, text }, index) => {
    const error = formError(text, agents);
    if (verdicts[index] === (error === undefined)) return [];
    return [
      `${title}: the schema ${verdicts[index] ? 'accepts it' : 'refuses it'}, the check: ${error ?? 'nothing'}`,
    ];
  });
}

describe('the schema and the check', () => {
  it('agree about every file of the examples and tests', async () => {
    expect(FILES.length).toBeGreaterThan(20);
    const cases = FILES.map((title) => ({ title, text: readFileSync(title, 'utf8') }));
    expect(await differences(cases, realAgents)).toEqual([]);
    for (const path of MUTATED) expect(formError(readFileSync(path, 'utf8'), realAgents)).toBeUndefined();
  });

  it('agree about every attribute that the grammar has: both accept it', {
    timeout: TIMEOUT_MS,
  }, async () => {
    const cases = grammarSamples(realAgents);
    expect(cases.length).toBeGreaterThan(400);
    const refused = cases.flatMap(({ title, text }) => {
      const error = formError(text, realAgents);
      return error === undefined ? [] : [`${title}: ${error}`];
    });
    expect(refused).toEqual([]);
    expect(await differences(cases, realAgents)).toEqual([]);
  });

  it.each(MUTATED)('agree about the mistakes in %s', { timeout: TIMEOUT_MS }, async (path) => {
    const large = path.endsWith('.conf');
    const cases = mutations(readFileSync(path, 'utf8'), large ? ['perhaps'] : undefined);
    expect(cases.length).toBeGreaterThan(200);
    const sample = cases.filter((_, index) => thorough || index % 7 === 0);
    expect(await differences(sample, realAgents)).toEqual([]);
  });

  it('agree about every mistake with another set of agents', { timeout: TIMEOUT_MS }, async () => {
    expect(await differences(mutations(SAMPLE), sampleAgents)).toEqual([]);
  });
});
