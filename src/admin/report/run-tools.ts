/** Runs the programs of tools.ts sequentially, and records their output or the reason why they failed. */
import type { Clock, CommandOutcome, Commands, Millis } from '#src/base/ports.ts';
import type { Found, Gap, Span } from './host-part.ts';
import type { Journal, ToolFile } from './tools.ts';

export interface ToolPorts {
  readonly clock: Clock;
  readonly commands: Pick<Commands, 'run' | 'follow'>;
  readonly env: Readonly<Record<string, string>>;
  /** The deadline for the collection, in terms of `clock.now`. */
  readonly end: Millis;
}

const TOOL_MS: Millis = 15_000;
const JOURNAL_MS: Millis = 30_000;
/** A journal is truncated to its newest lines, within both of these limits. */
const JOURNAL_LINES = 40_000;
const JOURNAL_CHARACTERS = 4 * 1024 * 1024;
const NO_TIME = 'the time limit for the report was reached';

/** Programs in `hung` have timed out before. They are skipped, because another timeout would delay all the rest. */
export async function runTools(ports: ToolPorts, tool: ToolFile, hung: Set<string>): Promise<Found> {
  const texts: string[] = [];
  const gaps: Gap[] = [];
  for (const [program, ...args] of tool.commands) {
    const command = [program, ...args].join(' ');
    const left = ports.end - ports.clock.now();
    const missing = hung.has(program) ? `${program} timed out earlier` : left <= 0 ? NO_TIME : undefined;
    if (missing !== undefined) {
      gaps.push({ what: command, why: missing });
      continue;
    }
    const timeout = Math.min(TOOL_MS, left);
    const outcome = await ports.commands.run({ file: program, args, env: ports.env, timeout });
    if (outcome.kind === 'timed-out') hung.add(program);
    const why = whyFailed(outcome, timeout);
    if (why !== undefined) gaps.push({ what: command, why });
    if (outcome.kind === 'not-started') continue;
    const printed = [outcome.stdout, outcome.stderr]
      .map((text) => text.trimEnd())
      .filter((text) => text !== '');
    if (printed.length > 0) texts.push(`# ${command}\n${printed.join('\n')}\n`);
  }
  const { name, what } = tool;
  return { files: texts.length === 0 ? [] : [{ name, what, text: texts.join('\n') }], gaps };
}

function whyFailed(outcome: CommandOutcome, timeout: Millis): string | undefined {
  switch (outcome.kind) {
    case 'not-started':
      return outcome.missing ? 'not installed' : outcome.reason;
    case 'timed-out':
      return `timed out after ${Math.round(timeout / 1000)} s`;
    case 'signalled':
      return `killed by ${outcome.signal}`;
    case 'cancelled':
      return 'cancelled';
    case 'exited': {
      const last = outcome.stderr.trim().split('\n').at(-1) ?? '';
      return outcome.code === 0 ? undefined : `exit code ${outcome.code}${last === '' ? '' : `: ${last}`}`;
    }
  }
}

export async function readJournal(ports: ToolPorts, { from, to }: Span, journal: Journal): Promise<Found> {
  const { name, what, matches } = journal;
  const left = Math.min(JOURNAL_MS, ports.end - ports.clock.now());
  if (left <= 0) return { files: [], gaps: [{ what: name, why: NO_TIME }] };
  const args = ['--no-pager', '--output=short-iso-precise', `--lines=${JOURNAL_LINES}`];
  args.push(`--since=@${Math.floor(from / 1000)}`, `--until=@${Math.ceil(to / 1000)}`, ...matches);
  const { lines, dropped, how, warning } = await newestLines(
    ports,
    { file: 'journalctl', args, env: ports.env },
    left,
  );
  const gaps: Gap[] = [];
  const isFine = warning === '' || (warning !== undefined && lines.length > 0);
  if (!isFine) gaps.push({ what: name, why: warning ?? how });
  else if (lines.length === 0) gaps.push({ what: name, why: 'no journal entries in this period' });
  if (dropped || lines.length >= JOURNAL_LINES)
    gaps.push({
      what: name,
      why: `truncated to the newest ${lines.length} lines; specify a shorter period to get all of them`,
    });
  return { files: lines.length === 0 ? [] : [{ name, what, text: `${lines.join('\n')}\n` }], gaps };
}

interface Lines {
  readonly lines: readonly string[];
  /** Whether older lines were dropped. */
  readonly dropped: boolean;
  /** How the program exited, including its last error output. */
  readonly how: string;
  /** Undefined if the program failed. */
  readonly warning: string | undefined;
}

/** Streams the program's output and keeps the newest lines. Commands.run keeps only 256 KiB, which is too little. */
function newestLines(
  { clock, commands }: ToolPorts,
  program: Parameters<Commands['follow']>[0],
  timeout: Millis,
): Promise<Lines> {
  return new Promise((resolve) => {
    const lines: string[] = [];
    let first = 0;
    let size = 0;
    const done = (how: string, warning?: string): void => {
      stopClock();
      resolve({ lines: lines.slice(first), dropped: first > 0, how, warning });
    };
    const stopClock = clock.after(timeout, () => {
      cancel();
      done(`journalctl timed out after ${Math.round(timeout / 1000)} s`);
    });
    const cancel = commands.follow(
      program,
      (line) => {
        if (line === '-- No entries --') return;
        lines.push(line);
        size += line.length + 1;
        while (size > JOURNAL_CHARACTERS) size -= (lines[first++]?.length ?? 0) + 1;
      },
      done,
    );
  });
}
