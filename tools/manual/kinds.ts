/** Determines how to complete an argument or an option value, based on its name. */
import type { CommandFacts } from './commands.ts';

export type Kind =
  | { readonly kind: 'names'; readonly of: readonly ('services' | 'nodes')[] }
  | { readonly kind: 'files' }
  | { readonly kind: 'words'; readonly words: readonly string[] }
  | { readonly kind: 'text' };

const FILES = new Set(['file', 'directory', 'path', 'old', 'new']);
const SERVICE_OR_NODE = 'service-or-node';

/** A list of services can end with the target node if the command has `--to`. */
export function operandsOf({ arguments: operands, options }: CommandFacts): CommandFacts['arguments'] {
  const [list] = operands;
  if (list?.name !== 'service' || !list.isVariadic || !options.some(({ words }) => words.includes('--to')))
    return operands;
  return [
    { ...list, isVariadic: false },
    { ...list, name: SERVICE_OR_NODE },
  ];
}

export function kindOf(command: CommandFacts, name: string, choices: readonly string[] = []): Kind {
  if (choices.length > 0) return { kind: 'words', words: choices };
  if (name === 'service') return { kind: 'names', of: ['services'] };
  if (/^node(\.\.\.)?$/.test(name)) return { kind: 'names', of: ['nodes'] };
  if (command.name === 'why' || name === SERVICE_OR_NODE) return { kind: 'names', of: ['services', 'nodes'] };
  return FILES.has(name) ? { kind: 'files' } : { kind: 'text' };
}

/** The direct subcommands of a group, or the top-level commands if `group` is empty. */
export function commandsBelow(commands: readonly CommandFacts[], group: string): readonly CommandFacts[] {
  const depth = group === '' ? 1 : group.split(' ').length + 1;
  return commands.filter(
    ({ name }) =>
      name !== '' && name.split(' ').length === depth && (group === '' || name.startsWith(`${group} `)),
  );
}

/** The full name of a command, followed by its aliases. */
export function namesOf({ name, aliases }: CommandFacts): readonly string[] {
  const parent = name.slice(0, name.lastIndexOf(' ') + 1);
  return [name, ...aliases.map((alias) => `${parent}${alias}`)];
}

/** Quotes text for a POSIX shell. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
