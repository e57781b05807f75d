/** Parses benchmark options: `--name N` for integers, flags, and `--name a,b` for lists of choices. */
import { parseArgs } from 'node:util';

export interface Options<N extends string, F extends string, L extends string> {
  readonly numbers: Readonly<Record<N, number>>;
  readonly flags: Readonly<Record<F, boolean>>;
  readonly lists: Readonly<Record<L, readonly string[]>>;
}

/**
 * Prints `help` and exits for --help, and exits with 2 for an invalid argument. `defaults` holds the default of each
 * number. `choices` holds the valid values of each list, which defaults to all of them.
 */
export function options<N extends string, F extends string = never, L extends string = never>(
  help: string,
  defaults: Readonly<Record<N, number>>,
  flags: readonly F[] = [],
  choices = {} as Readonly<Record<L, readonly string[]>>,
): Options<N, F, L> {
  const lists = Object.keys(choices) as L[];
  const names = Object.keys(defaults) as N[];
  const config = Object.fromEntries([
    ['help', { type: 'boolean' as const }],
    ...[...names, ...lists].map((name) => [name, { type: 'string' as const }]),
    ...flags.map((name) => [name, { type: 'boolean' as const }]),
  ]);
  const fail = (message: string): never => {
    process.stderr.write(`${message}\n${help}\n`);
    process.exit(2);
  };
  let values: Record<string, unknown> = {};
  try {
    values = parseArgs({ options: config }).values;
  } catch (error) {
    fail(error instanceof Error ? error.message : String(error));
  }
  if (values['help'] === true) {
    process.stdout.write(`${help}\n`);
    process.exit(0);
  }
  const number = (name: N): number => {
    const text = values[name];
    const value = text === undefined ? defaults[name] : Number(text);
    return Number.isInteger(value) && value > 0
      ? value
      : fail(`--${name} must be a positive integer, not "${text}"`);
  };
  const list = (name: L): readonly string[] => {
    const selected = values[name] === undefined ? choices[name] : String(values[name]).split(',');
    const unknown = selected.find((choice) => !choices[name].includes(choice));
    return unknown === undefined
      ? selected
      : fail(`--${name} takes ${choices[name].join(', ')}, not "${unknown}"`);
  };
  return {
    lists: Object.fromEntries(lists.map((name) => [name, list(name)])) as Record<L, readonly string[]>,
    numbers: Object.fromEntries(names.map((name) => [name, number(name)])) as Record<N, number>,
    flags: Object.fromEntries(flags.map((name) => [name, values[name] === true])) as Record<F, boolean>,
  };
}
