/** The expected errors, whose messages are shown to the user. */

/** A system error, such as a missing file or a full disk. `code` is the errno name, such as ENOENT or ENOSPC. */
export class HostError extends Error {
  override readonly name = 'HostError';
  readonly code: string;
  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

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
