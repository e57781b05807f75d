/** Facts about a host for `picket doctor`. They are sent as JSON between versions, so fields may only be added. */
import type { PORT_PURPOSES } from '#src/conditions/firewall.ts';
import { AREAS } from '#src/conditions/kinds.ts';
import {
  duration,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  time,
} from './schema.ts';
import { diskFields } from './shared-status.ts';

export type MissingProbe = Infer<typeof missingProbe>;
/** `install` is the command that installs the program on this host. */
const missingProbe = object({ program: text(), install: list(text()) });

export type SlowWrite = Infer<typeof slowWrite>;
const slowWrite = object({ ms: duration(), at: time() }, 'The slowest write of the last hour');

export type UnitFacts = Infer<typeof unitFacts>;
const unitFacts = object({
  /** The unit's ActiveState, such as active, activating, failed or inactive. */
  state: text(),
  /** Whether systemd starts the unit when the host boots. */
  atBoot: flag(),
  /** Number of automatic restarts after a failure. */
  restarts: integer(),
  /** The last state change; null if systemd does not report it. */
  since: nullable(time()),
});

export type ClockFacts = Infer<typeof clockFacts>;
const clockFacts = object({
  /** The kernel reports the clock as synchronized. */
  synchronised: flag(),
  /** The active time synchronization unit; empty if there is none. */
  by: text(),
  /** The command that synchronizes the clock on this host. */
  mend: list(text()),
});

export type DiskFacts = Infer<typeof diskFacts>;
/** `path` is the directory that was checked, and `mount` is the mount point of its file system. Sizes are in bytes. */
const diskFacts = object({ path: text(), mount: text(), readOnly: flag(), free: number(), size: number() });

export type SharedVolume = NonNullable<HostFacts['volumes']>[number];
export type BackingDisk = NonNullable<HostFacts['backingDisks']>[number];

/** An optional field is absent if it is unknown or empty. */
export type HostFacts = Infer<typeof hostFacts>;
export const hostFacts = object({
  /** picketd's systemd unit; also absent if it is not loaded. */
  unit: optional(unitFacts),
  clock: optional(clockFacts),
  /** The file system that holds Picket's state. */
  disk: optional(diskFacts),
  slowest: optional(slowWrite),
  /** Only a 0.3.0 node reports this. */
  unsafeRetention: optional(flag('AFTER in backup.env also deletes the backups of other clusters')),
  missingProbes: optional(
    list(missingProbe, 'Missing programs that would detect a duplicate service address'),
  ),
  ...diskFields,
  silent: list(text(), 'Checks that timed out'),
  silentAreas: optional(list(oneOf(AREAS), 'The area of each entry in `silent`')),
});

/** A TCP port of this host that other nodes must be able to reach. */
export interface NeededPort {
  readonly purpose: (typeof PORT_PURPOSES)[number];
  /** The DRBD resource. */
  readonly resource?: string;
  readonly host: string;
  readonly port: number;
  /**
   * `connect`: the service tolerates a probe. `unused`: a probe is harmless, and a refusal must be verified with a
   * temporary listener. `reserve`: only a temporary listener may be probed. `waiting`: the service is waiting for its
   * peers and must not be probed. `skip`: no test is both safe and conclusive.
   */
  readonly test: 'connect' | 'unused' | 'reserve' | 'waiting' | 'skip';
  /** The nodes that connect, each with its source address if the service binds one. */
  readonly sources: readonly {
    readonly node: string;
    readonly host?: string | undefined;
    readonly isConnected?: boolean;
  }[];
  /** Ports with the same value belong to the alternative routes of one migration, in order of preference. */
  readonly routes?: string;
}
