/** Zsh completion for `picket`. */
import type { CommandFacts, OptionFacts } from './commands.ts';
import { commandsBelow, type Kind, kindOf, namesOf, operandsOf, quoted } from './kinds.ts';

export function zshCompletion(commands: readonly CommandFacts[]): string {
  return [
    '#compdef picket',
    '# Generated from the command declarations of picket.',
    '',
    '# Names come from the running daemon. If it is down, no names are offered.',
    '_picket_names() {',
    '  local -a found',
    '  local kind',
    '  for kind in "$@"; do found+=("${(@f)$(timeout 2 picket names $kind 2>/dev/null)}"); done',
    '  compadd -- ${found:#}',
    '}',
    '',
    ...commands.flatMap((command) => [...functionOf(command, commands), '']),
    '_picket "$@"',
    '',
  ].join('\n');
}

function functionOf(command: CommandFacts, commands: readonly CommandFacts[]): readonly string[] {
  const options = command.options.map((option) => quoted(optionSpec(command, option)));
  const head = [
    `${functionName(command.name)}() {`,
    '  local context state state_descr line',
    '  typeset -A opt_args',
  ];
  const below = commandsBelow(commands, command.name);
  if (below.length === 0) {
    const operands = operandsOf(command).map(({ name, choices, isVariadic }, index) =>
      quoted(`${isVariadic ? '*' : index + 1}:${name}:${action(kindOf(command, name, choices))}`),
    );
    return [...head, `  _arguments -s ${[...options, ...operands].join(' \\\n    ')}`, '}'];
  }
  const described = below.flatMap((one) =>
    namesOf(one).map((name) => `    ${quoted(`${name.split(' ').at(-1)}:${one.summary}`)}`),
  );
  return [
    ...head,
    `  _arguments -C ${[...options, "'1: :->command'", "'*:: :->rest'"].join(' \\\n    ')}`,
    '  local -a commands=(',
    ...described,
    '  )',
    '  case $state in',
    '    command) _describe command commands ;;',
    '    rest)',
    '      case $line[1] in',
    ...below.map(
      (one) =>
        `        ${namesOf(one)
          .map((name) => name.split(' ').at(-1))
          .join('|')}) ${functionName(one.name)} ;;`,
    ),
    '      esac',
    '      ;;',
    '  esac',
    '}',
  ];
}

const functionName = (command: string): string =>
  `_picket${command === '' ? '' : `_${command.replaceAll(/\W/g, '_')}`}`;

/** The `_arguments` specification for the long form of an option. */
function optionSpec(command: CommandFacts, { words, value, summary }: OptionFacts): string {
  const text = summary.replaceAll(/[[\]\\:]/g, '\\$&');
  const valueSpec = value === undefined ? '' : `:${value.replace('...', '')}:${action(kindOf(command, value))}`;
  return `${words.at(-1)}[${text}]${valueSpec}`;
}

function action(kind: Kind): string {
  switch (kind.kind) {
    case 'names':
      // The leading space prevents zsh from passing additional arguments to the function.
      return ` _picket_names ${kind.of.join(' ')}`;
    case 'words':
      return `(${kind.words.join(' ')})`;
    case 'files':
      return '_files';
    case 'text':
      return ' ';
  }
}
