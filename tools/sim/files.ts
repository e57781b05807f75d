/** Runs scenario files and compares each log with the expected one. With `update`, records the log instead. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { logLine, runScenario, type ScenarioOutcome } from '#test/simulator/scenario/run.ts';
import { parseScenario, ScenarioError, withExpected } from '#test/simulator/scenario/text.ts';
import type { WorldOptions } from '#test/simulator/world.ts';
import { eventText } from './event-text.ts';

const DIRECTORY = 'test/scenarios';

/** All scenario files, by path. */
export function scenarioFiles(directory = DIRECTORY): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.scenario'))
    .sort()
    .map((name) => join(directory, name));
}

export interface FileOutcome extends ScenarioOutcome {
  /** The log in the format of the file, with fields and tags instead of messages. */
  readonly recorded: readonly string[];
  /** Readable descriptions of the differences from the file's expectations. Empty if the scenario passed. */
  readonly complaints: readonly string[];
}

/** Runs a scenario file. Throws ScenarioError if the file cannot be read or parsed. */
export async function runFile(path: string, options?: WorldOptions): Promise<FileOutcome> {
  const scenario = parseScenario(read(path), path, (name) => {
    const found = clustersOf(path).find((directory) => readdirSync(directory).includes(name));
    return found === undefined ? undefined : readFileSync(join(found, name), 'utf8');
  });
  const outcome = await runScenario(scenario, options);
  const { violation, refuted, events } = outcome;
  const recorded = events.map(({ event, ...line }) =>
    logLine(event === undefined ? line : { ...line, text: eventText(event) }),
  );
  const broken =
    violation === undefined ? [] : [`${path}: ${violation.rule} broken at ${violation.at} ms: ${violation.detail}`];
  const wrong = refuted.map(({ line, detail }) => `${path}:${line}: ${detail}`);
  const different = differences(path, scenario.expected, recorded, outcome.log);
  return { ...outcome, recorded, complaints: [...broken, ...wrong, ...different] };
}

/** Runs the given files, or all files if `paths` is empty. Resolves with the exit code. */
export async function runFiles(
  paths: readonly string[],
  { update, trace }: { readonly update: boolean; readonly trace: boolean },
): Promise<number> {
  let bad = 0;
  for (const path of paths.length === 0 ? scenarioFiles() : paths) {
    try {
      const { complaints, violation, refuted, log, recorded } = await runFile(path);
      if (trace) console.log(log.join('\n'));
      const isRecorded = update && violation === undefined && refuted.length === 0;
      if (isRecorded && complaints.length > 0) {
        writeFileSync(path, withExpected(read(path), recorded));
        console.log(`recorded ${path}`);
      } else if (complaints.length > 0) {
        bad += 1;
        console.log(`FAILED   ${path}\n${complaints.join('\n')}`);
        if (!trace && (violation !== undefined || refuted.length > 0)) console.log(`Log:\n${log.join('\n')}`);
      } else console.log(`ok       ${path}`);
    } catch (error) {
      if (!(error instanceof ScenarioError)) throw error;
      bad += 1;
      console.log(`FAILED   ${error.message}`);
    }
  }
  return bad === 0 ? 0 : 1;
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new ScenarioError(path, 1, `cannot be read: ${error instanceof Error ? error.message : error}`);
  }
}

/** The clusters/ directories in the file's directory and in its parent. */
function clustersOf(path: string): readonly string[] {
  return [dirname(path), dirname(dirname(path))]
    .filter((directory) => readdirSync(directory).includes('clusters'))
    .map((directory) => join(directory, 'clusters'));
}

/** Shows the first difference between the logs, with a few lines of context. */
function differences(
  path: string,
  expected: readonly string[] | undefined,
  log: readonly string[],
  messages: readonly string[],
): readonly string[] {
  if (expected === undefined)
    return [`${path}: no log under "expect". To record it, run: npm run sim -- --update ${path}`];
  const first = Array.from({ length: Math.max(expected.length, log.length) }).findIndex(
    (_, index) => expected[index] !== log[index],
  );
  if (first < 0) return [];
  const show = (lines: readonly string[], sign: string): readonly string[] => {
    const shown = lines.slice(first, first + 6).map((line) => `  ${sign} ${line}`);
    return shown.length > 0 ? shown : [`  ${sign} (end of log)`];
  };
  return [
    `${path}: the log differs at line ${first + 1} under "expect". To accept it, run: npm run sim -- --update ${path}`,
    ...log.slice(Math.max(0, first - 3), first).map((line) => `    ${line}`),
    ...show(expected, '-'),
    ...show(log, '+'),
    ...messages.slice(first, first + 1).map((line) => `  With its message: ${line}`),
  ];
}
