/** Generates a cluster key, and adds it to the text of a key file. */
import type { Random } from '#src/base/ports.ts';
import { formatKeys, type Key, NEW_KEY_BYTES, randomKey } from './key-file.ts';

/** Returns a new key file with one random key, to be written with mode 0600. */
export function generateKey(random: Random): string {
  return formatKeys([randomKey(random, []) as Key]);
}

/** Appends a random key, which is accepted but not used for sending. Returns undefined if no ID is free. */
export function addKey(text: string, keys: readonly Key[], random: Random): string | undefined {
  const free = Array.from({ length: 256 }, (_, id) => id).find(
    (id) => id > 0 && !keys.some((key) => key.id === id),
  );
  if (free === undefined) return undefined;
  const key = Buffer.from(random.bytes(NEW_KEY_BYTES)).toString('hex');
  // A line with only a key has ID 1. Make that explicit, because two such lines would be ambiguous.
  const numbered = text.replace(/^([ \t]*)([\w+/=-]{32,})([ \t]*(?:#.*)?)$/gm, '$11 $2$3');
  return `${numbered}${numbered.endsWith('\n') ? '' : '\n'}${free} ${key}\n`;
}
