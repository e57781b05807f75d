/** Bash completion for `picket`, loaded by the bash-completion package. */
import type { CommandFacts } from './commands.ts';
import { commandsBelow, type Kind, kindOf, namesOf, operandsOf, quoted } from './kinds.ts';

/** Finds the subcommand on the command line, then looks up the possible completions in the generated table. */
const FUNCTIONS = `# Names come from the running daemon. If it is down, no names are offered.
_picket_words() {
  case $1 in
    names:*) local kind; for kind in \${1#names:}; do timeout 2 picket names "$kind" 2>/dev/null; done ;;
    words:*) printf '%s\\n' \${1#words:} ;;
  esac
}

_picket() {
  local cur prev words cword
  _get_comp_words_by_ref -n : cur prev words cword
  local command='' options values arguments variadic commands index=1 position=0 word kind=''
  _picket_table ''
  while ((index < cword)); do
    word=\${words[index]}
    case $word in
      -*) [[ " $values " != *" $word="* ]] || ((index++)) ;;
      *)
        if [[ " $commands " == *" $word "* ]]; then
          command="\${command:+$command }$word"
          _picket_table "$command"
        else
          ((position++))
        fi
        ;;
    esac
    ((index++))
  done
  if [[ " $values " == *" $prev="* ]]; then
    kind=\${values#*"$prev="} kind=\${kind%% *} kind=\${kind//,/ }
  elif [[ $cur == -* ]]; then
    kind="words:$options"
  elif [[ -n $commands ]]; then
    kind="words:$commands"
  else
    ((position < \${#arguments[@]})) || position=$((variadic ? \${#arguments[@]} - 1 : position))
    kind=\${arguments[position]}
  fi
  if [[ $kind == files ]]; then
    compopt -o filenames 2>/dev/null
    mapfile -t COMPREPLY < <(compgen -f -- "$cur")
  else
    mapfile -t COMPREPLY < <(compgen -W "$(_picket_words "$kind")" -- "$cur")
  fi
  __ltrim_colon_completions "$cur"
}
complete -F _picket picket
`;

export function bashCompletion(commands: readonly CommandFacts[]): string {
  const cases = commands.flatMap((command) => {
    const { name, options } = command;
    const operands = operandsOf(command);
    const values = options.flatMap(({ words, value, takesNext }) =>
      value === undefined || !takesNext
        ? []
        : words.map((word) => `${word}=${kindText(kindOf(command, value)).replaceAll(' ', ',')}`),
    );
    const below = commandsBelow(commands, name).flatMap(namesOf);
    const fields = [
      `options=${quoted(options.flatMap(({ words }) => words).join(' '))}`,
      `values=${quoted(values.join(' '))}`,
      `commands=${quoted(below.map((one) => one.split(' ').at(-1)).join(' '))}`,
      `arguments=(${operands.map((one) => quoted(kindText(kindOf(command, one.name, one.choices)))).join(' ')})`,
      `variadic=${operands.at(-1)?.isVariadic === true ? 1 : 0}`,
    ];
    return [`    ${namesOf(command).map(quoted).join(' | ')})`, `      ${fields.join(' ')}`, '      ;;'];
  });
  const table = ['_picket_table() {', '  case $1 in', ...cases, '  esac', '}', ''];
  return ['# Bash completion for picket, generated from its command declarations.', '', ...table, FUNCTIONS].join('\n');
}

function kindText(kind: Kind): string {
  switch (kind.kind) {
    case 'names':
      return `names:${kind.of.join(' ')}`;
    case 'words':
      return `words:${kind.words.join(' ')}`;
    case 'files':
      return 'files';
    case 'text':
      return 'text';
  }
}
