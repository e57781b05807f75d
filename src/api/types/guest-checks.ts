/** Members' replies about guests. They are sent as JSON, so fields may only be added. */
import type { Fault } from '#src/conditions/fault.ts';

/** A guest in a host's libvirt. */
export interface HostGuest {
  readonly name: string;
  readonly uuid: string;
  readonly state: 'running' | 'paused' | 'off' | 'other';
  /** Whether libvirt starts the guest automatically at boot. */
  readonly autostart: boolean;
  /** Whether the guest disappears from libvirt when it stops. */
  readonly transient: boolean;
  /** The persistent definition without secrets, or the live definition of a transient guest. */
  readonly definition: string;
  /** The `<cpu>` element of the running guest; empty if the guest is off. */
  readonly runningCpu: string;
}

/** A member's reply to `guests-here`. */
export interface HostGuests {
  /** Why libvirt could not be queried; empty on success. */
  readonly problem: string;
  readonly guests: readonly HostGuest[];
  /** Findings about the host itself. Absent if the node does not check for them. */
  readonly host?: readonly GuestFinding[];
}

/** Argument of `guests-fit-here`. */
export interface FitQuestion {
  readonly guests: readonly {
    readonly definition: string;
    /** Unused, but 0.3.0 requires it. */
    readonly runningCpu: string;
    /** The value of `ignore_cpu_features`. */
    readonly ignoredFeatures?: readonly string[];
    /** DRBD resources that must back the guest's disks. */
    readonly drbd: readonly string[];
    /** See KeptGuest. */
    readonly volumes?: readonly string[];
    /** What a planned cluster.xml provides (see Provided). The result is then not published. */
    readonly planned?:
      | 'anything'
      | (Record<'volumes' | 'directories', readonly string[]> & { addresses?: readonly string[] });
    /** The nodes and their libvirt URIs for migration. */
    readonly peers: readonly {
      readonly node: string;
      readonly uri: string;
      readonly fallbacks?: readonly string[];
      /** The destination of the memory stream for each URI; empty if there is none. */
      readonly streams?: readonly string[];
    }[];
  }[];
}

/** A member's reply to `guests-fit-here`. */
export interface HostFits {
  readonly guests: readonly GuestFit[];
}

export interface GuestFit {
  readonly name: string;
  readonly findings: readonly GuestFinding[];
  readonly disks: readonly HostDisk[];
  /** The host's CPU as guests would see it: model and vendor. */
  readonly cpu: string;
  /** The CPU features of the host, and those that the guest gets there, separated by spaces. Absent if unknown. */
  readonly features?: { readonly host: string; readonly guest: string };
  readonly peers: readonly PeerReach[];
  /** The node checks this guest continuously, and its errors are those in the status. */
  readonly isPublished?: boolean;
  /** The result of the trial start, unless it is a finding. Absent where the guest runs. */
  readonly trial?: string;
  /** The parts of the guest that neither the trial nor a direct check covers. They are not findings. */
  readonly omitted?: readonly string[];
}

/** The result of connecting to libvirt on another node. */
export interface PeerReach {
  readonly node: string;
  readonly uri: string;
  /** Why the connection failed; empty if it succeeded. */
  readonly why: string;
  readonly timedOut?: boolean;
  /** The host whose key ssh has refused, because it has changed. */
  readonly changedKey?: string;
  /** libvirt has the same host UUID on both nodes. */
  readonly isSameHost?: boolean;
  /** The connection works, but the ports of the memory stream are blocked. */
  readonly blocked?: Readonly<Record<'cause' | 'fix', string>>;
}

/** A guest's disk as seen on one host. */
export interface HostDisk {
  readonly target: string;
  readonly source: string;
  /** Compared between hosts, which may run different versions, so its format is frozen. Empty if unknown. */
  readonly identity: string;
  /** Size in bytes; 0 if unknown. */
  readonly size: number;
  /** For an image on a shared file system, its inode number and the time of its last write. */
  readonly version?: string;
  /** The disk is on an NFSv3 mount whose locks are kept by the server. */
  readonly hasNfs3Locks?: boolean;
  /** The host has compared the disk with the cluster's record, which overrules a comparison of `identity`. */
  readonly isJudged?: boolean;
}

/** A fault that prevents a guest from starting on a host or migrating to it. `steps` are shown instead of `fix`. */
export interface GuestFinding extends Pick<Fault, 'code' | 'text' | 'steps' | 'unknown' | 'node' | 'cause'> {
  readonly severity: 'error' | 'warning';
  readonly stops: 'start' | 'migration';
  readonly fix: string;
  /** The path, network or secret that is missing or unusable. */
  readonly subject?: string;
  /** The guest would destroy data, so `--force` does not override the finding. */
  readonly unsafe?: boolean;
  /** The finding does not affect the host on which the guest runs. */
  readonly takeoverOnly?: boolean;
}
