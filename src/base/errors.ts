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
