/** Fish completion for `picket`. */
import type { CommandFacts } from './commands.ts';
import { commandsBelow, type Kind, kindOf, namesOf, operandsOf } from './kinds.ts';

/** `__picket_at N COMMAND...` tests whether one of the commands is followed by N operands. `N+` means at least N. */
const FUNCTIONS = `# Names come from the running daemon. If it is down, no names are offered.
function __picket_names
    for kind in $argv
        timeout 2 picket names $kind 2>/dev/null
    end
end

function __picket_at
    set -l typed
    set -l value no
    for word in (commandline -opc)[2..]
        if test $value = yes
            set value no
        else if contains -- $word $__picket_values
            set value yes
        else if not string match --quiet -- '-*' $word
            set -a typed $word
        end
    end
    set -l wanted (string replace + '' -- $argv[1])
    set -l comparison -eq
    test $wanted = $argv[1]; or set comparison -ge
    for command in $argv[2..]
        set -l own (string split --no-empty ' ' -- $command)
        set -l depth (count $own)
        if test $depth -gt 0
            test "$typed[1..$depth]" = "$command"; or continue
        end
        test (count $typed) $comparison (math $depth + $wanted); and return 0
    end
    return 1
end

complete -c picket -f
`;

export function fishCompletion(commands: readonly CommandFacts[]): string {
  const lines = commands.flatMap((command) => {
    const at = (count: number | `${number}+`): string =>
      `complete -c picket -n ${quoted(`__picket_at ${count} ${namesOf(command).map(inner).join(' ')}`)}`;
    const below = commandsBelow(commands, command.name).flatMap((one) =>
      namesOf(one).map((name) => `${at(0)} -a ${name.split(' ').at(-1)} -d ${quoted(one.summary)}`),
    );
    const operands = operandsOf(command).map(({ name, choices, isVariadic }, index) =>
      `${at(isVariadic ? `${index}+` : index)} ${action(kindOf(command, name, choices))}`.trimEnd(),
    );
    const options = command.options.map(({ words, value, summary }) => {
      const names = words.map((word) =>
        word.startsWith('--') ? `-l ${word.slice(2)}` : `-s ${word.slice(1)}`,
      );
      const valueSpec = value === undefined ? '' : ` -r ${action(kindOf(command, value))}`.trimEnd();
      return `${at('0+')} ${names.join(' ')}${valueSpec} -d ${quoted(summary)}`;
    });
    return [...below, ...operands.filter((line) => / -[aF]/.test(line)), ...options];
  });
  const values = commands.flatMap(({ options }) =>
    options.flatMap(({ words, takesNext }) => (takesNext ? words : [])),
  );
  return [
    '# Fish completion for picket, generated from its command declarations.',
    '',
    '# Options whose value is the next word.',
    `set -g __picket_values ${[...new Set(values)].join(' ')}`,
    '',
    FUNCTIONS,
    ...lines,
    '',
  ].join('\n');
}

function action(kind: Kind): string {
  switch (kind.kind) {
    case 'names':
      return `-a '(__picket_names ${kind.of.join(' ')})'`;
    case 'words':
      return `-a '${kind.words.join(' ')}'`;
    case 'files':
      return '-F';
    case 'text':
      return '';
  }
}

/** Inside single quotes, fish recognizes only the escapes \\' and \\\\. */
function quoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
}

const inner = (text: string): string => `"${text}"`;
