/** The subcommands of `picket` as data, out of the program itself: for man pages, completion and docs/commands.md. */
import type { Argument, Command, Option } from 'commander';
import { createProgram } from '#src/apps/cli/program.ts';

export interface CommandFacts {
  /** As typed behind `picket`: `config push`. Empty for the program itself. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  /** `picket config push [options] <file>` */
  readonly usage: string;
  readonly arguments: readonly ArgumentFacts[];
  readonly options: readonly OptionFacts[];
  /** Lines of examples, as typed; long ones go on in the next line. */
  readonly examples: readonly string[];
  /** Has subcommands, and does nothing by itself. */
  readonly isGroup: boolean;
}

export interface ArgumentFacts {
  readonly name: string;
  readonly choices: readonly string[];
  readonly isVariadic: boolean;
}

export interface OptionFacts {
  /** `-m, --message <why>` */
  readonly flags: string;
  readonly words: readonly string[];
  /** What its value is called; undefined for one without. */
  readonly value: string | undefined;
  /** The next word is its value in any case. */
  readonly takesNext: boolean;
  readonly summary: string;
}

/** The program, then all commands that help shows, each group before its commands. */
export function commandFacts(): readonly CommandFacts[] {
  const { program } = createProgram();
  return factsOf(program, '');
}

function factsOf(command: Command, name: string): readonly CommandFacts[] {
  const help = command.createHelp();
  const inner = help.visibleCommands(command).filter((one) => one.name() !== 'help');
  const own: CommandFacts = {
    name,
    aliases: command.aliases(),
    summary: command.summary() || command.description(),
    usage: help.commandUsage(command).replace(/\|\S+/, ''),
    arguments: command.registeredArguments.map(argumentFacts),
    options: help.visibleOptions(command).map(optionFacts),
    examples: examplesOf(command),
    isGroup: inner.length > 0,
  };
  return [own, ...inner.flatMap((one) => factsOf(one, `${name} ${one.name()}`.trim()))];
}

function argumentFacts(argument: Argument): ArgumentFacts {
  return { name: argument.name(), choices: argument.argChoices ?? [], isVariadic: argument.variadic };
}

function optionFacts({ flags, short, long, description, required }: Option): OptionFacts {
  return {
    flags,
    words: [short, long].filter((word) => word !== undefined),
    value: /[<[]([^>\]]+)[>\]]/.exec(flags)?.[1],
    takesNext: required,
    summary: description,
  };
}

/** They stand behind the help itself, which alone commander would hand out. */
function examplesOf(command: Command): readonly string[] {
  let text = '';
  const writeOut = (piece: string): void => {
    text += piece;
  };
  command.configureOutput({ writeOut }).outputHelp();
  const lines = text.split(/^Examples?\b.*:$/m)[1]?.split('\n') ?? [];
  return lines.filter((line) => line !== '').map((line) => line.slice(2));
}
