/** What the setup of fence devices needs from the outside world. */
import type { ReadMetadata } from '#src/admin/setup/device-options.ts';
import type { Probe } from '#src/admin/setup/probe.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';

export interface FencingDeps {
  /** Undefined if the command is not interactive. */
  readonly asker: Asker | undefined;
  /** Contacts devices from this host. */
  readonly probe: Probe;
  readonly metadata: ReadMetadata;
  /** Reads a password from a file; `-` is standard input. */
  readonly readSecret: (path: string) => Promise<string>;
  /** Shows a finding, with or without a dialog. */
  readonly report: (text: string) => void;
}
