/** Every `picket` command in a remedy, a message or the manual must exist, with its subcommand and options. */
import { globSync, readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { createProgram } from '#src/apps/cli/program.ts';

const program = createProgram();

/** Returns what is wrong with the arguments of `picket`. They may be followed by prose. */
function problemOf(args: readonly string[]): string | undefined {
  const path: Command[] = [program];
  let isPositional = false;
  for (const argument of args) {
    const command = path.at(-1) ?? program;
    // The demo parses its own options.
    if (command.name() === 'demo' || argument === '--' || argument === 'help') break;
    if (/^--?[a-z]/i.test(argument)) {
      const [flag] = argument.split('=');
      const options = path.flatMap((one) => [...one.options, ...one.createHelp().visibleOptions(one)]);
      const option = options.find(({ short, long }) => short === flag || long === flag);
      if (option === undefined) return `unknown option ${flag}`;
      isPositional ||= option.required;
    } else if (!isPositional && command.commands.length > 0 && /^[a-z][a-z-]*$/.test(argument)) {
      const inner = command.commands.find((one) => [one.name(), ...one.aliases()].includes(argument));
      if (inner === undefined && command.registeredArguments.length === 0)
        return `unknown command ${argument}`;
      if (inner !== undefined) path.push(inner);
    } else isPositional = true;
  }
  return undefined;
}

/** After these words, `picket` is the name of the systemd unit, the package, the group or a BMC account. */
const NOT_A_COMMAND =
  /(?<!\b(?:start|stop|restart|reload|status|enable|disable|install|remove|purge|the) |(?:--now|--bmc-user|-[uUt]) )/;
const COMMAND = new RegExp(`(?<![\\w./:=-])${NOT_A_COMMAND.source}picket (?=([^\\n\`'"|;,:#&()\\\\]*))`, 'g');

/** The arguments of each command in a text, up to the end of the quotation, clause or shell command. */
function inText(text: string): readonly (readonly string[])[] {
  return [...text.matchAll(COMMAND)].map(([, rest = '']) =>
    (rest.split(/\.(?: |$)| {2}|\b(?:and|or) /)[0] ?? '').trim().split(/[ [\]]+/),
  );
}

/** The arguments of each step that the source builds. Computed arguments become placeholders. */
function inSteps(source: string): readonly (readonly string[])[] {
  const steps = source.matchAll(/(?:\bpicket\(|(?:command: \[|run\([\w.]+, )'picket', )([^)\]]*)/g);
  return [...steps].map(([, list = '']) =>
    list.split(',').map((one) => /^\s*'(.*)'\s*$/.exec(one)?.[1] ?? 'VALUE'),
  );
}

function problemsIn(
  patterns: string[],
  commandsOf: (text: string) => readonly (readonly string[])[],
): string[] {
  const found = globSync(patterns).flatMap((file) =>
    commandsOf(readFileSync(file, 'utf8')).map((args) => ({ file, args, problem: problemOf(args) })),
  );
  expect(found.length).toBeGreaterThan(50);
  return found.flatMap(({ file, args, problem }) =>
    problem ? `${file}: picket ${args.join(' ')}: ${problem}` : [],
  );
}

test.each([
  ['run picket config push FILE, then retry', undefined],
  ['run `picket config modify`', 'unknown command modify'],
  ['run: picket fence n1 --gently', 'unknown option --gently'],
])('the check of "%s"', (text, problem) => {
  expect(inText(text).map(problemOf)).toEqual([problem]);
});

test('the commands in remedies exist', () => {
  expect(problemsIn(['src/**/*.ts'], inSteps)).toEqual([]);
});

test('the commands in messages exist', () => {
  expect(problemsIn(['src/**/*.ts'], inText)).toEqual([]);
});

test('the commands in the manual exist', () => {
  expect(problemsIn(['*.md', 'docs/**/*.md', 'examples/**/*.{md,xml}'], inText)).toEqual([]);
});
