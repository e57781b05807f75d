/** Facts about a host for `picket doctor`. They are sent as JSON between versions, so fields may only be added. */
import type { Millis } from '#src/base/ports.ts';
import type { PORT_PURPOSES } from '#src/conditions/firewall.ts';
import type { Area } from '#src/conditions/types.ts';

export interface HostFacts {
  /** picketd's systemd unit; absent if it is not loaded or systemd does not respond. */
  readonly unit?: UnitFacts;
  /** Absent if the host does not report its clock state. */
  readonly clock?: ClockFacts;
  /** The file system that holds Picket's state; absent if unknown. */
  readonly disk?: DiskFacts;
  /** The slowest write to the state directory in the last hour; absent if it is not measured. */
  readonly slowest?: SlowWrite;
  /** Only a 0.3.0 node reports this: AFTER in backup.env also deletes the backups of other clusters. */
  readonly unsafeRetention?: boolean;
  /** The missing programs that would detect a duplicate service address. Absent if there are none. */
  readonly missingProbes?: readonly MissingProbe[];
  /** The shared volumes in use. Absent if there are none. */
  readonly volumes?: readonly SharedVolume[];
  /** Absent without DRBD. */
  readonly backingDisks?: readonly BackingDisk[];
  /** Messages about the queries that timed out. */
  readonly silent: readonly string[];
  /** The area of each entry in `silent`. Absent if `silent` is empty. */
  readonly silentAreas?: readonly Area[];
}

export interface MissingProbe {
  readonly program: string;
  /** The command that installs the program on this host. */
  readonly install: readonly string[];
}

export interface SharedVolume {
  /** `lvm`: a logical volume. `gfs2`: any other device with a GFS2 file system. */
  readonly kind: 'lvm' | 'gfs2';
  /** `GROUP/VOLUME`, or the lock table of the file system. Unlike a device name, it is the same on all nodes. */
  readonly name: string;
  /** Bytes, according to this host's kernel. */
  readonly size: number;
  /** The commands that make this host detect a new size. */
  readonly refresh: readonly (readonly string[])[];
}

export interface BackingDisk {
  readonly resource: string;
  /** The position among the volumes of the DRBD resource. */
  readonly index: number;
  readonly path: string;
  /** The logical sector size in bytes, or DRBD's `block-size` if that is larger. */
  readonly sectorSize: number;
  /** The resync rate in MiB/s that DRBD's settings allow, and the link's speed in Mbit/s. Absent if either is unknown. */
  readonly resync?: { readonly limit: number; readonly linkSpeed: number };
  /** Whether a hung disk on the peer would block writes for more than 15 s. */
  readonly longPeerTimeout?: boolean;
  /** Whether `al-extents` is not configured. */
  readonly defaultActivityLog?: boolean;
}

export interface SlowWrite {
  readonly ms: Millis;
  /** Wall-clock ms. */
  readonly at: Millis;
}

export interface UnitFacts {
  /** The unit's ActiveState, such as active, activating, failed or inactive. */
  readonly state: string;
  /** Whether systemd starts the unit when the host boots. */
  readonly atBoot: boolean;
  /** Number of automatic restarts after a failure. */
  readonly restarts: number;
  /** Wall-clock time of the last state change in ms; null if systemd does not report it. */
  readonly since: Millis | null;
}

export interface ClockFacts {
  /** The kernel reports the clock as synchronized. */
  readonly synchronised: boolean;
  /** The active time synchronization unit; empty if there is none. */
  readonly by: string;
  /** The command that synchronizes the clock on this host. */
  readonly mend: readonly string[];
}

export interface DiskFacts {
  /** The directory that was checked. `mount` is the mount point of its file system. */
  readonly path: string;
  readonly mount: string;
  readonly readOnly: boolean;
  /** Bytes. */
  readonly free: number;
  readonly size: number;
}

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
