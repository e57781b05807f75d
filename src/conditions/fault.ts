/** The one type for everything that is wrong or waited for, from the check that finds it to the view that shows it. */
import type { Millis } from '#src/base/ports.ts';
import type { Step } from './step.ts';

/** The facts that appear in the status JSON. Any other fact of a code is only used to render its text. */
export interface Facts {
  /** The node that the condition is about. */
  readonly node?: string | undefined;
  /** Other nodes that are involved or waited for. */
  readonly nodes?: readonly string[] | undefined;
  /** The nodes that are outside the view but still send heartbeats. */
  readonly alive?: readonly string[] | undefined;
  /** The missing node cannot be running a service, so it delays none. */
  readonly idle?: boolean | undefined;
  readonly service?: string | undefined;
  readonly resource?: string | undefined;
  /** The name of the DRBD resource, if `resource` is the ID of one. */
  readonly drbd?: string | undefined;
  readonly link?: string | undefined;
  /** Label of a fence device. */
  readonly device?: string | undefined;
  /** The fence device reported a live node as off. */
  readonly distrusted?: boolean | undefined;
  /** No backup run has failed, but a stored backup is damaged or missing. */
  readonly onlyDamage?: boolean | undefined;
  /** The underlying error or reason. */
  readonly cause?: string | undefined;
  /** Wall-clock ms. Every wait has it. */
  readonly since?: Millis | undefined;
  /** When a wait ends automatically, wall-clock ms; null or absent if it has no deadline. */
  readonly until?: Millis | null | undefined;
  /** At `until`, a failed operation is retried and may fail again. */
  readonly retries?: boolean | undefined;
}

/**
 * Code compares the `code` and the facts, and never `text`, `cause` or `fix`. A fault carries its wording, because a peer
 * of another release may not know its code. A stored or transmitted format with other field names is converted where it
 * is read and written.
 */
export interface Fault extends Facts {
  /** Stable identifier, such as `fence.device-failed`. A newer daemon may report codes that this version does not define. */
  readonly code: string;
  /** `error`: something is wrong now, or will be at the next failure. `info`: a wait that normally ends automatically. */
  readonly severity: 'error' | 'warning' | 'info';
  readonly text: string;
  /** The remedy as an instruction in lowercase, unless `text` includes it. */
  readonly fix?: string | undefined;
  /** The proposed commands. */
  readonly steps?: readonly Step[];
  /** What the fault prevents on its node. `start` implies `move`, which implies `migration`. */
  readonly stops?: 'start' | 'move' | 'migration' | 'leave';
  /** The check gave no result, so it has neither passed nor failed. */
  readonly unknown?: boolean;
}
