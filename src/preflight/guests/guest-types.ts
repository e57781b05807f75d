/** Answers of the members about guests, and the report made of them. They travel as JSON: fields are only added. */
import type { Step } from '#src/conditions/step.ts';

/** A guest that libvirt of a host knows. */
export interface HostGuest {
  readonly name: string;
  readonly uuid: string;
  readonly state: 'running' | 'paused' | 'off' | 'other';
  /** Whether libvirt starts the guest by itself when the host boots. */
  readonly autostart: boolean;
  /** Whether the guest vanishes from libvirt when it ends. */
  readonly transient: boolean;
  /** The definition without secrets; for a transient guest, that of the running one. */
  readonly definition: string;
  /** `<cpu>` as it is while the guest runs; empty when it does not. */
  readonly runningCpu: string;
  /** Consoles that have a password there (`vnc`); absent from a node that does not tell. */
  readonly guarded?: readonly string[];
}

/** Answer of a member to `guests-here`. */
export interface HostGuests {
  /** Why libvirt can't be asked; empty when it can. */
  readonly problem: string;
  readonly guests: readonly HostGuest[];
  /** Findings about the host itself; absent from a node that does not look for any. */
  readonly host?: readonly Finding[];
}

/** Argument of `guests-fit-here`. */
export interface FitQuestion {
  readonly guests: readonly {
    readonly definition: string;
    /** `<cpu>` as it is while the guest runs; empty when it does not. */
    readonly runningCpu: string;
    /** DRBD resources that must hold disks of the guest. */
    readonly drbd: readonly string[];
    /** See KeptGuest. Older versions leave it out. */
    readonly volumes?: readonly string[];
    /** The nodes, and how their libvirt is reached for a migration. */
    readonly peers: readonly { readonly node: string; readonly uri: string }[];
  }[];
}

/** Answer of a member to `guests-fit-here`. */
export interface HostFits {
  readonly guests: readonly GuestFit[];
}

export interface GuestFit {
  readonly name: string;
  readonly findings: readonly Finding[];
  readonly disks: readonly HostDisk[];
  /** The host's CPU as guests would see it: model and vendor. */
  readonly cpu: string;
  readonly peers: readonly PeerReach[];
}

/** The result of connecting to libvirt on another node. */
export interface PeerReach {
  readonly node: string;
  readonly uri: string;
  /** Why the connection failed; empty if it succeeded. */
  readonly why: string;
  /** Absent from released versions. */
  readonly timedOut?: boolean;
}

/** A disk of a guest, as a host has it. */
export interface HostDisk {
  readonly target: string;
  readonly source: string;
  /** Compared between hosts, which may run different versions, so its format is frozen. Empty if unknown. */
  readonly identity: string;
  /** Bytes; 0 when that can't be told. */
  readonly size: number;
}

/** A reason why a guest can't start on a host, or can't migrate there. */
export interface Finding {
  readonly severity: 'error' | 'warning';
  /** The operation that is stopped: `start` also stops migration. */
  readonly stops: 'start' | 'migration';
  readonly text: string;
  /** The way out. */
  readonly fix: string;
  /** Commands that replace `fix`, or none. Set on findings about the host, except in released versions. */
  readonly steps?: readonly Step[];
}

export function error(text: string, fix: string, stops: Finding['stops'] = 'start'): Finding {
  return { severity: 'error', stops, text, fix };
}

export function warning(stops: Finding['stops'], text: string, fix: string): Finding {
  return { severity: 'warning', stops, text, fix };
}

/** A guest of the cluster. */
export interface GuestReport {
  readonly name: string;
  readonly uuid: string;
  /** The service of cluster.xml that holds it; null when Picket does not look after it. */
  readonly service: string | null;
  /** Nodes whose libvirt knows the guest. */
  readonly on: readonly {
    readonly node: string;
    readonly state: HostGuest['state'];
    readonly autostart: boolean;
  }[];
  readonly nodes: readonly GuestNode[];
  /** Findings that hold on every node. */
  readonly findings: readonly Finding[];
}

export interface GuestNode {
  readonly node: string;
  /** Whether nothing speaks against a start there. */
  readonly starts: boolean;
  /** Whether nothing speaks against a live migration there either, as far as that can be seen. */
  readonly migrates: boolean;
  readonly findings: readonly Finding[];
}
