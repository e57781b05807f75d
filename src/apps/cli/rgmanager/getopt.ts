/** POSIX option parsing that matches getopt(3), for the rgmanager-compatible commands. */
import { parseArgs } from 'node:util';

export interface Parsed {
  readonly option: string;
  readonly value: string | undefined;
  /** getopt's error message for an unknown option or a missing argument. `option` is then `?`. */
  readonly message?: string;
}

export interface Arguments {
  /** Options in the order given. */
  readonly options: readonly Parsed[];
  readonly operands: readonly string[];
}

/** Common long options and their equivalent letters. The first letter that the program supports is used. */
const LONG: ReadonlyMap<string, readonly string[]> = new Map([
  ['--help', ['h']],
  ['--version', ['V', 'v']],
]);

/** `known` is an option string as in C, where `:` marks an argument. Operands may appear between options. */
export function getopt(program: string, args: readonly string[], known: string): Arguments {
  const withValue = (known.match(/.(?=:)/g) ?? []).map((letter) => [letter, { type: 'string' }] as const);
  const { tokens, positionals } = parseArgs({
    args: [...args],
    options: Object.fromEntries(withValue),
    strict: false,
    tokens: true,
  });
  const error = (reason: string, letter: string): Parsed => {
    return { option: '?', value: undefined, message: `${program}: ${reason} -- '${letter}'` };
  };
  const options = tokens.flatMap((token): Parsed | readonly Parsed[] => {
    if (token.kind === 'positional') return [];
    const argument = args[token.index] ?? '';
    // parseArgs treats the second hyphen in `-q-` as `--`.
    if (token.kind === 'option-terminator') return argument === '--' ? [] : error('invalid option', '-');
    const long = LONG.get(argument)?.find((letter) => known.includes(letter));
    const option = long ?? token.rawName.charAt(1);
    if (option === ':' || !known.includes(option)) return error('invalid option', option);
    const isMissing = token.value === undefined && known.includes(`${option}:`);
    return isMissing ? error('option requires an argument', option) : { option, value: token.value };
  });
  return { options, operands: positionals };
}
