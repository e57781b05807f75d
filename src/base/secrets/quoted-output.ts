/**
 * Marks another program's output within a message. It may contain anything that the program has processed, so only
 * operators may read it. The marks are part of the text, and therefore survive the ledger, the peers and a restart.
 */

const HIDDEN = '[output hidden; run the command as root]';

/**
 * A message that was abridged or redacted may have lost one of the marks, and the match then extends to its start or
 * end. The last alternative covers journal lines that were stored without marks.
 */
const QUOTED = /“[^”]*”?|(?<=^|”)[^“”]*”|(?<=, which ends with: ).+/gs;

/** Returns an empty string if there is no output. */
export function quotedOutput(output: string): string {
  return output === '' ? '' : `“${output.replaceAll(/[“”]/g, '"')}”`;
}

export function withoutOutput(text: string): string {
  return text.replaceAll(QUOTED, HIDDEN);
}
