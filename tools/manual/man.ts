/** Generates man pages from the declarations of `picket`, and from the --help output of the other programs. */
import type { CommandFacts } from './commands.ts';
import { namesOf } from './kinds.ts';
import { sentence } from './reference.ts';

export interface ManPage {
  /** `picket-status.1` */
  readonly file: string;
  readonly text: string;
}

interface Heading {
  readonly name: string;
  readonly section: 1 | 5 | 8;
  readonly summary: string;
}

const DOCS = '/usr/share/doc/picket';

/** picket(1), and a page for each command and alias. `man picket config push` finds picket-config-push(1). */
export function picketPages(commands: readonly CommandFacts[], version: string): readonly ManPage[] {
  const [program, ...rest] = commands;
  if (program === undefined) return [];
  const shown = rest.filter(({ isGroup }) => !isGroup);
  const pageName = (name: string): string => `picket-${name.replaceAll(' ', '-')}`;
  const names = shown.map(({ name }) => pageName(name));
  const overview = page({ name: 'picket', section: 1, summary: 'administer a Picket cluster' }, version, [
    ...synopsis(program.usage),
    '.SH DESCRIPTION',
    text(program.summary),
    '.SH COMMANDS',
    ...shown.flatMap((command, index) => [
    ...(command.task === shown[index - 1]?.task ? [] : [`.SS ${text(command.task)}`]),
    '.TP',
    `.B ${text(namesOf(command).join(', '))}`,
    text(sentence(command.summary)),
    ]),
    ...optionList(program),
    '.SH EXIT STATUS',
    '0 on success, 1 if the command failed or was refused, 2 on a usage error.',
    '.SH FILES',
    ...['.TP', '.I /etc/picket/cluster.xml', 'The configuration. See cluster.xml(5).'],
    ...['.TP', `.I ${DOCS}/docs`, 'The manual; README.md is its index.'],
    ...seeAlso([...names.map((name) => `${name}(1)`), 'picketd(8)', 'cluster.xml(5)']),
  ]);
  const each = shown.flatMap((command) => {
  const { summary, details, usage, examples } = command;
  const aliases = namesOf(command).slice(1);
  const body = [
  ...synopsis(usage),
  '.SH DESCRIPTION',
  text(sentence(summary)),
  ...(details === '' ? [] : ['.PP', text(details)]),
  ...aliases.flatMap((alias) => ['.PP', text(`Alias: picket ${alias}`)]),
  ...optionList(command),
  ...(examples.length === 0 ? [] : ['.SH EXAMPLES', ...verbatim(examples)]),
  ...seeAlso(['picket(1)']),
  ];
  return namesOf(command).map((name) => page({ name: pageName(name), section: 1, summary }, version, body));
  });
  return [overview, ...each];
}

/** Converts a usage text to a man page. Lines that begin with an option become a list, and the rest is unchanged. */
export function programPage(heading: Heading, usage: string, version: string): ManPage {
  const lines = usage.trimEnd().split('\n');
  // A long option may be followed by only one space, so the description column is taken from the other lines.
  const columns = lines.flatMap((line) => /^\s+-.*?\s{2,}(?=\S)/.exec(line)?.[0].length ?? []);
  const column = columns.toSorted((one, other) => one - other)[columns.length >> 1] ?? 0;
  const body = lines.flatMap((line): readonly string[] => {
    if (line.trim() === '') return ['.PP'];
    // Long lines are joined with the next line.
    if (!/^\s+-/.test(line)) return [text(line.trim()), ...(line.length > 80 ? [] : ['.br'])];
    return ['.TP', `.B ${text(line.slice(0, column).trim())}`, text(line.slice(column).trim())];
  });
  // A break or a new paragraph before a list is redundant.
  const tidy = body.filter(
    (line, index) => !/^\.(br|PP)$/.test(line) || /^[^.]/.test(body[index + 1] ?? '.'),
  );
  return page(heading, version, ['.SH USAGE', ...tidy, ...seeAlso(['picket(1)', `${DOCS}/docs/cli.md`])]);
}

/** cluster.xml(5), which points to the full reference. */
export function configurationPage(version: string): ManPage {
  return page({ name: 'cluster.xml', section: 5, summary: 'configuration of a Picket cluster' }, version, [
    '.SH DESCRIPTION',
    '/etc/picket/cluster.xml defines the nodes, fence devices and services of the cluster. It is identical on all nodes.',
    "If the file does not exist, Picket reads rgmanager's /etc/cluster/cluster.conf instead.",
    '.PP',
    'The reference describes every element and attribute. Use picket-check(1) to validate a file, and picket-config-push(1) to apply',
    'it on all nodes.',
    '.SH FILES',
    ...['.TP', `.I ${DOCS}/docs/cluster-xml.md`, 'The reference.'],
    ...['.TP', `.I ${DOCS}/cluster.xml.example`, 'An example with comments.'],
    ...['.TP', `.I ${DOCS}/schema/cluster.rng`, 'The schema (RELAX NG), for editors.'],
    ...seeAlso(['picket-check(1)', 'picket-config-push(1)', 'picketd(8)']),
  ]);
}

function page({ name, section, summary }: Heading, version: string, body: readonly string[]): ManPage {
  const head = [`.TH "${name.toUpperCase()}" ${section} "" "Picket ${version}" "Picket"`, '.nh', '.ad l'];
  const lines = [...head, '.SH NAME', `${text(name)} \\- ${text(summary)}`, ...body];
  return { file: `${name}.${section}`, text: `${lines.join('\n')}\n` };
}

function synopsis(usage: string): readonly string[] {
  return ['.SH SYNOPSIS', `.B ${text(usage)}`];
}

function optionList({ options }: CommandFacts): readonly string[] {
  if (options.length === 0) return [];
  const each = options.flatMap(({ flags, summary }) => ['.TP', `.B ${text(flags)}`, text(sentence(summary))]);
  return ['.SH OPTIONS', ...each];
}

function verbatim(lines: readonly string[]): readonly string[] {
  return ['.nf', ...lines.map(text), '.fi'];
}

function seeAlso(names: readonly string[]): readonly string[] {
  return ['.SH SEE ALSO', text(names.join(', '))];
}

/** Escapes a line so that roff does not interpret any of it as a command. */
function text(line: string): string {
  const escaped = line
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replaceAll('`', '\\(ga');
  return /^[.]/.test(escaped) ? `\\&${escaped}` : escaped;
}
