/** Finds the first program that a shell command line runs. */

/** Variable assignments and `exec` may precede the program. */
const BEFORE = /^(?:[A-Za-z_]\w*=[^\s"'`$\\]*|exec)\s+/;
/** A word that the shell does not expand. */
const PLAIN = /^[\w./@%+:,-]+(?=[\s;&|<>]|$)/;

/**
 * Returns the name or path of the program, which may be a shell builtin. Returns undefined if it depends on shell
 * expansion, or if it is a relative path and no working directory is given.
 */
export function firstProgram(line: string, directory?: string): string | undefined {
  let rest = line.trim();
  while (BEFORE.test(rest)) rest = rest.replace(BEFORE, '');
  const [word] = PLAIN.exec(rest) ?? [];
  if (word === undefined || word.startsWith('/') || !word.includes('/')) return word;
  return directory?.startsWith('/') === true ? `${directory.replace(/\/+$/, '')}/${word}` : undefined;
}
