/** The error with which a command exits. */

/** An error that the user can fix, shown unchanged. `exitCode` is 1 for a failure and 2 for a usage error. */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly exitCode: number;
  /** The message without its remedy. */
  readonly summary: string;
  constructor(message: string, exitCode = 1, summary = message) {
    super(message);
    this.summary = summary;
    this.exitCode = exitCode;
  }
}
