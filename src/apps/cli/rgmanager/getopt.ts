/** POSIX option parsing that matches getopt(3), for the rgmanager-compatible commands. */

export type Parsed =
  | { readonly option: string; readonly value: string | undefined }
  /** An unknown option or a missing argument, with getopt's error message. */
  | { readonly option: '?'; readonly value: string | undefined; readonly message?: string };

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
  const options: Parsed[] = [];
  const operands: string[] = [];
  const queue = [...args];
  for (let argument = queue.shift(); argument !== undefined; argument = queue.shift()) {
    const long = LONG.get(argument)?.find((letter) => known.includes(letter));
    if (argument === '--') {
      operands.push(...queue.splice(0));
    } else if (long !== undefined) {
      options.push({ option: long, value: undefined });
    } else if (argument.startsWith('-') && argument.length > 1) {
      options.push(...cluster(program, argument.slice(1), queue, known));
    } else {
      operands.push(argument);
    }
  }
  return { options, operands };
}

/** Parses one group of options, such as `-qe web` or `-eweb`. A separate argument is taken from `queue`. */
function cluster(program: string, letters: string, queue: string[], known: string): readonly Parsed[] {
  const found: Parsed[] = [];
  for (let index = 0; index < letters.length; index++) {
    const letter = letters.charAt(index);
    const place = letter === ':' ? -1 : known.indexOf(letter);
    if (place < 0) {
      found.push({ option: '?', value: undefined, message: `${program}: invalid option -- '${letter}'` });
    } else if (known.charAt(place + 1) !== ':') {
      found.push({ option: letter, value: undefined });
    } else {
      const value = index + 1 < letters.length ? letters.slice(index + 1) : queue.shift();
      const message = `${program}: option requires an argument -- '${letter}'`;
      found.push(value === undefined ? { option: '?', value, message } : { option: letter, value });
      break;
    }
  }
  return found;
}
