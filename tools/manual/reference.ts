/** docs/commands.md: every command and option of `picket`. A test keeps the page equal to the program. */
import type { CommandFacts, OptionFacts } from './commands.ts';

export function referencePage(commands: readonly CommandFacts[]): string {
  const [program, ...rest] = commands;
  return [
    '# Commands of picket',
    '',
    '<!-- Made from src/apps/cli: vitest run test/cli/manual.test.ts -u -->',
    '',
    'What `picket COMMAND --help` prints, on one page. What the commands do in the cluster is told in [cli.md](cli.md) and the pages that',
    'it names.',
    '',
    ...optionTable(program?.options ?? []),
    ...rest.flatMap(section),
  ].join('\n');
}

function section(command: CommandFacts): readonly string[] {
  const { name, aliases, usage, summary, options, examples, isGroup } = command;
  if (isGroup) return [];
  const also = aliases.length === 0 ? '' : ` Also \`picket ${aliases.join(', ')}\`.`;
  const shown = examples.length === 0 ? [] : [...examples.map((line) => `    ${line}`), ''];
  return [
    `## ${name}`,
    '',
    `\`${usage}\``,
    '',
    `${sentence(summary)}${also}`,
    '',
    ...optionTable(options.filter(({ words }) => !words.includes('--help'))),
    ...shown,
  ];
}

function optionTable(options: readonly OptionFacts[]): readonly string[] {
  if (options.length === 0) return [];
  const rows = options.map(({ flags, summary }) => `| \`${flags}\` | ${cell(summary)} |`);
  return ['| option | |', '| --- | --- |', ...rows, ''];
}

export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`;
}

/** `<vm>` would be an element, and a bar the end of the cell. */
function cell(text: string): string {
  return text.replaceAll('<', '&lt;').replaceAll('|', '\\|');
}
