/** What a host knows of itself, for `picket doctor`. It travels as JSON between versions: fields are only added. */
import type { Area } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';

export interface HostFacts {
  /** The unit of picketd; absent where systemd does not know it, or does not tell. */
  readonly unit?: UnitFacts;
  /** Absent where the host does not tell. */
  readonly clock?: ClockFacts;
  /** The file system with Picket's state; absent where it can't be told. */
  readonly disk?: DiskFacts;
  /** The longest write of the last hour below Picket's state folder; absent where nobody measures. */
  readonly slowest?: SlowWrite;
  /** What did not answer in time, in words. */
  readonly silent: readonly string[];
  /** The area of each entry in `silent`; absent if there are none, and from released versions. */
  readonly silentAreas?: readonly Area[];
}

export interface SlowWrite {
  readonly ms: Millis;
  /** Wall-clock ms. */
  readonly at: Millis;
}

export interface UnitFacts {
  /** systemd's word: active, activating, failed, inactive ... */
  readonly state: string;
  /** Whether systemd starts the unit when the host boots. */
  readonly atBoot: boolean;
  /** How often systemd has started it again by itself, as it had ended with an error. */
  readonly restarts: number;
  /** Since when it is in that state, wall-clock ms; null when systemd does not say. */
  readonly since: Millis | null;
}

export interface ClockFacts {
  /** The kernel says that something keeps the clock right. */
  readonly synchronised: boolean;
  /** Unit that is to do so; empty when none runs. */
  readonly by: string;
  /** Command line that gets it done here. */
  readonly mend: readonly string[];
}

export interface DiskFacts {
  /** The folder that was looked at, and where its file system is mounted. */
  readonly path: string;
  readonly mount: string;
  readonly readOnly: boolean;
  /** Bytes. */
  readonly free: number;
  readonly size: number;
}
