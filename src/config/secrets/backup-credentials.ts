/** Removes credentials from the target and the error of a backup, because all users can read the status. */
import { oneLine, shortened } from '#src/base/safe-text.ts';

const LONGEST_TARGET = 200;

/** The result is its own public form, so an operator can use it to name the schedule. */
export function publicTarget(target: string): string {
  // A password that is not percent-encoded may contain any character.
  return shortened(withoutCredentials(oneLine(target).replace(/:\/\/.*@/, '://')), LONGEST_TARGET);
}

/** Removes the user information and the query of URLs, and the parameters of rclone's connection strings. */
export function withoutCredentials(text: string): string {
  return text.replace(/\S+/g, (word) => {
    const start = word.indexOf('://');
    const rest = word.slice(Math.max(start + 3, word.lastIndexOf('@') + 1));
    const plain = start < 0 ? word : word.slice(0, start + 3) + rest.replace(/\?.*/, '');
    return plain.includes('rclone:') ? plain.replace(/,\w+=(?:"[^"]*"|'[^']*'|[^,:]*)/g, '') : plain;
  });
}
