/** Finds the program that a shell command line runs first. Pure. */

/** Text that may stand before the program: variables, and `exec`. */
const BEFORE = /^(?:[A-Za-z_]\w*=[^\s"'`$\\]*|exec)\s+/;
/** A word that the shell takes as it is. */
const PLAIN = /^[\w./@%+:,-]+(?=[\s;&|<>]|$)/;

/**
 * The name or path of the program; undefined where only the shell can tell, and for a relative path without `folder`. A
 * plain name may be one of the shell's own commands.
 */
export function firstProgram(line: string, folder?: string): string | undefined {
  let rest = line.trim();
  while (BEFORE.test(rest)) rest = rest.replace(BEFORE, '');
  const [word] = PLAIN.exec(rest) ?? [];
  if (word === undefined || word.startsWith('/') || !word.includes('/')) return word;
  return folder?.startsWith('/') === true ? `${folder.replace(/\/+$/, '')}/${word}` : undefined;
}
