/** Reads single values from a host with one shell script. */
import type { Millis, Shell } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { PATH_LINE } from './inventory.ts';

const WITHIN: Millis = 60_000;

/** Returns the output of each shell command as one line, which is empty after a failure. Rejects with HostError. */
export async function readFacts<Name extends string>(
  shell: Shell,
  commands: Readonly<Record<Name, string>>,
): Promise<Readonly<Record<Name, string>>> {
  const lines = Object.entries(commands).map(
    ([name, command]) => `echo "${name}=$( (${command}) 2>/dev/null | tr '\\n' ' ')"`,
  );
  const { stdout } = await shell.run(`${PATH_LINE}${lines.join('\n')}`, WITHIN);
  const outputOf = (name: string): string =>
    oneLine(new RegExp(`^${name}=(.*)$`, 'm').exec(stdout)?.[1] ?? '').trim();
  return Object.fromEntries(Object.keys(commands).map((name) => [name, outputOf(name)])) as Record<
    Name,
    string
  >;
}
