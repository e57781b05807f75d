/** The interface of a modeled program. Options may appear in any order. */
import type { Host, World } from './state.ts';

export interface Call {
  readonly world: World;
  readonly host: Host;
  readonly args: readonly string[];
  /** The arguments that are neither options nor their values. */
  readonly operands: readonly string[];
  readonly last: string;
  readonly has: (option: string) => boolean;
  readonly value: (option: string) => string;
  readonly values: (option: string) => string[];
}

/** Each key is a program, optionally with its subcommand. A string result is the standard output. */
export type Programs = Readonly<Record<string, (call: Call) => unknown>>;

/** A failure that the real program also reports. Any other error is a gap in the model. */
export class Refusal extends Error {}

export function refuse(message: string): never {
  throw new Refusal(message);
}

const TAKES_VALUE =
  /^--?(activate|addtag|alloc|config|deltag|length|lockopt|maxdepth|name|offset|printf|setautoactivation|size|step|stripes|type)$/;

export function parseCall(world: World, host: Host, args: readonly string[]): Call {
  const values = (option: string): string[] =>
    args.flatMap((one, index) => {
      if (one.startsWith(`${option}=`)) return one.slice(option.length + 1);
      return args[index - 1] === option ? one : [];
    });
  const operands = args.filter(
    (one, index) => !one.startsWith('-') && !TAKES_VALUE.test(args[index - 1] ?? ''),
  );
  return {
    world,
    host,
    args,
    operands,
    values,
    last: operands.at(-1) ?? '',
    has: (option) => args.includes(option),
    value: (option) => values(option)[0] ?? '',
  };
}
