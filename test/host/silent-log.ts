/** A log for tests that only check outcomes. */
import type { Log } from '#src/base/ports.ts';

export const SILENT: Log = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => SILENT,
};
