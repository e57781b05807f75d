/** Generates docs/commands.md, the reference of all commands and options. A test keeps the page up to date. */
import type { CommandFacts, OptionFacts } from './commands.ts';

export function referencePage(commands: readonly CommandFacts[]): string {
  const [program, ...rest] = commands;
  return [
    '# Command reference',
    '',
    '<!-- Generated from src/apps/cli: vitest run test/cli/manual.test.ts -u -->',
    '',
    'This page collects the output of `picket COMMAND --help`, grouped by task. For background, see the [manual](README.md).',
    '',
    ...optionTable(program?.options ?? []),
    ...rest.flatMap((command, index) => [
    ...(command.task === rest[index - 1]?.task ? [] : [`## ${command.task}`, '']),
    ...section(command),
    ]),
  ].join('\n');
}

function section(command: CommandFacts): readonly string[] {
  const { name, aliases, usage, summary, details, options, examples, isGroup } = command;
  if (isGroup) return [];
  const also = aliases.map((alias) => ` Alias: \`picket ${alias}\`.`).join('');
  const shown = examples.length === 0 ? [] : [...examples.map((line) => `    ${line}`), ''];
  return [
    `### ${name}`,
    '',
    `\`${usage}\``,
    '',
    `${sentence(summary)}${also}`,
    '',
    ...(details === '' ? [] : [details, '']),
    ...optionTable(options.filter(({ words }) => !words.includes('--help'))),
    ...shown,
  ];
}

function optionTable(options: readonly OptionFacts[]): readonly string[] {
  if (options.length === 0) return [];
  const rows = options.map(({ flags, summary }) => `| \`${flags}\` | ${cell(summary)} |`);
  return ['| Option | Description |', '| --- | --- |', ...rows, ''];
}

export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`;
}

/** Escapes text for a table cell, where `<vm>` would be read as HTML and a bar would end the cell. */
function cell(text: string): string {
  return text.replaceAll('<', '&lt;').replaceAll('|', '\\|');
}
