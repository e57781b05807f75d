/**
 * Parses and prints scenario files, which contain actions, checks and the expected log. A failing seed is printed in
 * the same readable format. See test/scenarios/README.md.
 */
import { formatDuration, parseDuration } from '#src/base/duration.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Action, Simulation } from '#test/simulator/actions/action.ts';
import { readAction, writeAction } from './action-text.ts';
import { type Check, readCheck, writeCheck } from './checks.ts';
import { readScenarioConfig } from './config.ts';
import { LineSyntaxError, type Names, namesOf, tokenize } from './forms.ts';

/** One line of the scenario. */
export type Step =
  | { readonly at: Millis; readonly what: Action }
  /** `line` is the 1-based line number. */
  | { readonly at: Millis; readonly check: Check; readonly line: number };

export interface Scenario {
  /** The comment at the top, without `#`. */
  readonly title: string;
  /** Name of a file in clusters/, or `inline`. */
  readonly cluster: string;
  readonly simulation: Simulation;
  readonly config: ClusterConfig;
  /** The actions and checks in file order. */
  readonly steps: readonly Step[];
  /** With `repair`, all faults are repaired at the end and the cluster must recover automatically (L1, L2). */
  readonly ending: 'end' | 'repair';
  /** The lines under `expect`, without indentation; undefined when there is no such part. */
  readonly expected: readonly string[] | undefined;
}

/** An error in a scenario file: `file:line: what`. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
  constructor(file: string, line: number, what: string) {
    super(`${file}:${line}: ${what}`);
  }
}

const INLINE = 'inline';
const INDENT = '  ';
/** Width of `3600.0s`. */
const WIDEST_TIME = 7;

/** `readCluster` returns the contents of a file in clusters/, or undefined. Throws ScenarioError. */
export function parseScenario(
  text: string,
  file: string,
  readCluster: (name: string) => string | undefined,
): Scenario {
  const reader = createReader(text, file);
  const title = reader.comments();
  const cluster = reader.value('cluster', 'a file in clusters/, or "inline" with the XML indented below');
  const xmlLine = reader.line;
  const xml = cluster === INLINE ? reader.block() : readCluster(cluster);
  if (xml === undefined) throw new ScenarioError(file, xmlLine, `clusters/${cluster} does not exist`);
  const config = configOf(xml, file, xmlLine, cluster);
  const names = namesOf(config);
  const seedText = reader.value('seed', 'a number');
  if (!/^\d+$/.test(seedText)) throw reader.wrong(`invalid seed "${seedText}"; expected a number`);
  const { steps, ending, length } = readSteps(reader, names);
  const expected = reader.expected();
  const plan = steps.flatMap((step) => ('what' in step ? [{ at: step.at, what: step.what }] : []));
  const simulation = { xml, seed: Number(seedText), plan, length };
  return { title, cluster, simulation, config, steps, ending, expected };
}

/** The inverse of {@link parseScenario}. */
export function printScenario(
  scenario: Pick<Scenario, 'title' | 'cluster' | 'simulation' | 'steps' | 'ending' | 'expected'>,
  names: Names,
): string {
  const { title, cluster, simulation, steps, ending, expected } = scenario;
  const lines = title === '' ? [] : title.split('\n').map((line) => `# ${line}`.trimEnd());
  lines.push(`cluster ${cluster}`);
  if (cluster === INLINE) {
    lines.push(
      ...simulation.xml
        .trimEnd()
        .split('\n')
        .map((line) => `${INDENT}${line}`),
    );
  }
  lines.push(`seed ${simulation.seed}`);
  for (const step of steps) lines.push(`${time(step.at)}${stepText(step, names)}`);
  lines.push(`${time(simulation.length)}${ending}`);
  if (expected !== undefined) lines.push('expect', ...expected.map(logLine));
  return `${lines.join('\n')}\n`;
}

/** Prints a generated scenario as a standalone file. */
export function printSimulation(simulation: Simulation, title: string): string {
  const names = namesOf(readScenarioConfig(simulation.xml, 'cluster.xml').config);
  return printScenario(
    { title, cluster: INLINE, simulation, steps: simulation.plan, ending: 'repair', expected: undefined },
    names,
  );
}

/** Replaces the log under `expect` and preserves everything above it. */
export function withExpected(text: string, log: readonly string[]): string {
  const lines = text.trimEnd().split('\n');
  const from = lines.findIndex((line) => line.trimEnd() === 'expect');
  const above = from < 0 ? [...lines, ''] : lines.slice(0, from);
  return `${[...above, 'expect', ...log.map(logLine)].join('\n')}\n`;
}

/** Right-aligns the timestamp of a line. */
function logLine(line: string): string {
  return `${INDENT}${line.replace(/^\S+/, (when) => when.padStart(WIDEST_TIME))}`;
}

function stepText(step: Step, names: Names): string {
  return 'what' in step ? writeAction(step.what, names) : `check ${writeCheck(step.check, names)}`;
}

function time(ms: Millis): string {
  return `${INDENT}${formatDuration(ms).padEnd(9)} `;
}

function configOf(xml: string, file: string, line: number, cluster: string): ClusterConfig {
  try {
    return readScenarioConfig(xml, cluster === INLINE ? `${file} (cluster)` : `clusters/${cluster}`).config;
  } catch (error) {
    throw new ScenarioError(file, line, errorMessage(error));
  }
}

type Reader = ReturnType<typeof createReader>;

function createReader(text: string, file: string) {
  const lines = text.split('\n').map((line) => line.trimEnd());
  let next = 0;

  const isIgnored = (line: string): boolean => line === '' || line.trimStart().startsWith('#');
  const reader = {
    /** Number of the line that was read last, 1-based. */
    get line() {
      return Math.max(1, next);
    },
    wrong: (what: string) => new ScenarioError(file, reader.line, what),
    comments(): string {
      const found: string[] = [];
      for (; lines[next]?.startsWith('#'); next++) found.push((lines[next] ?? '').slice(1).trim());
      return found.join('\n');
    },
    /** The next line that is neither empty nor a comment; undefined at the end. */
    take(): string | undefined {
      while (next < lines.length && isIgnored(lines[next] ?? '')) next += 1;
      return lines[next++];
    },
    value(key: string, what: string): string {
      const [found, ...rest] = (reader.take() ?? '').split(' ');
      if (found !== key || rest.length !== 1)
        throw reader.wrong(`expected "${key}" followed by ${what}, but found "${found}"`);
      return rest[0] ?? '';
    },
    /** Indented lines, without the indentation. */
    block(): string {
      const found: string[] = [];
      for (; next < lines.length && /^(\s|$)/.test(lines[next] ?? ''); next++)
        found.push((lines[next] ?? '').slice(INDENT.length));
      return `${found.join('\n').trimEnd()}\n`;
    },
    expected(): readonly string[] | undefined {
      const key = reader.take();
      if (key === undefined) return undefined;
      if (key !== 'expect') throw reader.wrong(`only "expect" may follow the end, but found "${key}"`);
      const found = lines.slice(next).map((line) => line.trimStart());
      while (found.at(-1) === '') found.pop();
      return found;
    },
  };
  return reader;
}

function readSteps(
  reader: Reader,
  names: Names,
): { readonly steps: readonly Step[]; readonly ending: 'end' | 'repair'; readonly length: Millis } {
  const steps: Step[] = [];
  let last = 0;
  for (;;) {
    const line = reader.take();
    if (line === undefined)
      throw reader.wrong('the scenario has no end; add a line such as "90s end" or "90s repair"');
    const [when = '', ...tokens] = tokenize(line);
    const at = parseDuration(when, 'plain');
    if (at === undefined)
      throw reader.wrong(`a line must start with a time such as 500ms or 30s, not "${when}"`);
    if (at < last) throw reader.wrong(`${when} is earlier than the previous line (${formatDuration(last)})`);
    last = at;
    const [first = '', ...rest] = tokens;
    if ((first === 'end' || first === 'repair') && rest.length === 0)
      return { steps, ending: first, length: at };
    try {
      if (first === 'check') steps.push({ at, check: readCheck(rest, names), line: reader.line });
      else if (first === 'boot') steps.push(...boots(at, rest, names));
      else steps.push({ at, what: readAction(tokens, names) });
    } catch (error) {
      throw error instanceof LineSyntaxError ? reader.wrong(error.message) : error;
    }
  }
}

/** `boot node1 node2` and `boot all`: a `power-on` for each node. */
function boots(at: Millis, tokens: readonly string[], names: Names): readonly Step[] {
  const all = tokens.length === 1 && tokens[0] === 'all' ? names.nodes.map(({ name }) => name) : tokens;
  if (all.length === 0) throw new LineSyntaxError('missing node; usage: boot NODE .., or boot all');
  return all.map((name) => ({ at, what: readAction(['power-on', name], names) }));
}
