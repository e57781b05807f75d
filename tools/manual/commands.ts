/** Extracts the subcommands of `picket` from the program, for man pages, completion and docs/commands.md. */
import type { Argument, Command, Option } from 'commander';
import { createProgram } from '#src/apps/cli/program.ts';

export interface CommandFacts {
  /** The full name after `picket`, such as `config push`. Empty for the program itself. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  /** Further explanation, such as the difference from similar commands. May be empty. */
  readonly details: string;
  /** The heading under which `picket --help` lists the command or its parent, without the colon. */
  readonly task: string;
  /** `picket config push [options] <file>` */
  readonly usage: string;
  readonly arguments: readonly ArgumentFacts[];
  readonly options: readonly OptionFacts[];
  /** The lines of the examples. A long example may continue on the next line. */
  readonly examples: readonly string[];
  /** Whether the command only contains subcommands. */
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
  /** The name of the option's value, if it takes one. */
  readonly value: string | undefined;
  /** Whether the next argument is always the option's value. */
  readonly takesNext: boolean;
  readonly summary: string;
}

/** The program, followed by all visible commands in the order of the help. A parent precedes its subcommands. */
export function commandFacts(): readonly CommandFacts[] {
  const program = createProgram();
  return factsOf(program, '', '');
}

function factsOf(command: Command, name: string, task: string): readonly CommandFacts[] {
  const help = command.createHelp();
  const inner = help.visibleCommands(command).filter((one) => one.name() !== 'help');
  const own: CommandFacts = {
    name,
    aliases: command.aliases(),
    summary: command.summary() || command.description(),
    details: command.description().split('\n\n').slice(1).join(' '),
    task,
    usage: help.commandUsage(command).replace(/\|\S+/, ''),
    arguments: command.registeredArguments.map(argumentFacts),
    options: help.visibleOptions(command).map(optionFacts),
    examples: examplesOf(command),
    isGroup: inner.length > 0,
  };
  const children = inner.flatMap((one) =>
  factsOf(one, `${name} ${one.name()}`.trim(), task || one.helpGroup().replace(/:$/, '')),
  );
  return [own, ...children];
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

/** Examples are appended to the help text, so commander exposes them only in its output. */
function examplesOf(command: Command): readonly string[] {
  let text = '';
  const writeOut = (piece: string): void => {
    text += piece;
  };
  command.configureOutput({ writeOut }).outputHelp();
  const lines = text.split(/^Examples?\b.*:$/m)[1]?.split('\n') ?? [];
  return lines.filter((line) => line !== '').map((line) => line.slice(2));
}
