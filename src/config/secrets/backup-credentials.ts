/** Removes credentials from the target and the error of a backup, because all users can read the status. */
import { abridged, oneLine, shortened } from '#src/base/safe-text.ts';

const LONGEST_TARGET = 200;
const LONGEST_ERROR = 300;
/** A shorter password would also match ordinary text. */
const SHORTEST_SECRET = 4;

/** The result is its own public form, so an operator can use it to name the schedule. */
export function publicTarget(target: string): string {
  // A password that is not percent-encoded may contain any character.
  return shortened(withoutCredentials(oneLine(target).replace(/:\/\/.*@/, '://')), LONGEST_TARGET);
}

export function publicError(error: string, target: string): string {
  const password = /:\/\/[^:]*:(.*)@/s.exec(target)?.[1] ?? '';
  const text = password.length < SHORTEST_SECRET ? error : error.replaceAll(password, '***');
  return abridged(oneLine(withoutCredentials(text)).trim(), LONGEST_ERROR);
}

/** Removes the user information and the query of URLs, and the parameters of rclone's connection strings. */
function withoutCredentials(text: string): string {
  return text.replace(/\S+/g, (word) => {
    const start = word.indexOf('://');
    const rest = word.slice(Math.max(start + 3, word.lastIndexOf('@') + 1));
    const plain = start < 0 ? word : word.slice(0, start + 3) + rest.replace(/\?.*/, '');
    return plain.includes('rclone:') ? plain.replace(/,\w+=(?:"[^"]*"|'[^']*'|[^,:]*)/g, '') : plain;
  });
}
