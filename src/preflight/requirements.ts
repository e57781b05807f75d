/** The host requirements of a cluster.xml, such as programs, units and devices. */
import type { Advice } from '#src/conditions/advise.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import type { Place } from '#src/config/reading/problems.ts';
import type { DrbdUse } from './drbd/use.ts';
import type { LockspaceUse } from './lockspaces/use.ts';

export type Requirement = {
  /** The part of the file that has the requirement, as shown in messages, such as `script "web"`. */
  readonly by: string;
  readonly place: Place;
  /** ID of the resource that has the requirement, if any. */
  readonly resource?: string;
  /** The service that has the requirement, if any. */
  readonly service?: string;
  /** An earlier resource may create the item, so its absence proves nothing while the service is not running. */
  readonly mayBeProvided?: boolean;
  /** The path may be a link into storage that the service mounts. Such a link dangles where the service is not running. */
  readonly mayDangle?: boolean;
  /** For a unit: the cluster's mount points, and whether an earlier resource may create the files of the unit. */
  readonly provided?: { readonly mounts: readonly string[]; readonly anything: boolean };
  /** The unit that has the requirement, if cluster.xml does not name it. */
  readonly requiredBy?: string;
} & HostItem;

export type RequirementOf<Kind extends HostItem['kind']> = Requirement & { readonly kind: Kind };

/** Paths are absolute; `program` may also be a name that is looked up in PATH. */
export type HostItem =
  | { readonly kind: 'program' | 'file' | 'device' | 'directory'; readonly path: string }
  /** A mount point, which is created if it is missing. */
  | { readonly kind: 'mountpoint'; readonly path: string }
  | { readonly kind: 'interface'; readonly name: string }
  /** A bridge that is excluded from the probes. Its absence prevents nothing, but suggests a typo. */
  | { readonly kind: 'bridge'; readonly name: string }
  /** The host's own address, used for heartbeats. */
  | { readonly kind: 'address'; readonly ip: string }
  /** The network of a service's address. */
  | {
      readonly kind: 'network';
      readonly ip: string;
      readonly length: string | undefined;
      readonly needsLink: boolean;
    }
  | { readonly kind: 'user' | 'user-group'; readonly name: string }
  /** An OCF agent: `heartbeat:IPaddr2`. */
  | { readonly kind: 'agent'; readonly name: string }
  /** A systemd unit, including its suffix. */
  | { readonly kind: 'unit'; readonly name: string }
  /** An LVM volume group. */
  | { readonly kind: 'group'; readonly name: string }
  /** A DRBD resource. `use` is absent if an agent other than Picket's promotes it. */
  | { readonly kind: 'drbd'; readonly name: string; readonly use?: DrbdUse }
  /** A DLM lockspace for shared storage. */
  | { readonly kind: 'lockspace'; readonly locks: LockspaceUse }
  /** The hypervisor must not be Xen, because Xen ignores this guest attribute. */
  | { readonly kind: 'not-xen'; readonly attribute: string; readonly why: string }
  /** On a Xen host, the first of these files that exists must be a usable guest configuration. */
  | { readonly kind: 'xen-file'; readonly files: readonly string[] }
  /** A libvirt guest. Nodes exchange definitions, so it does not have to be defined on this host. */
  | { readonly kind: 'guest'; readonly name: string };

/**
 * What a check returns, and `evaluate` completes to a fault. The severity defaults to `warning`, because the host can be fixed before the service starts.
 */
export interface Complaint extends Partial<Pick<ConfigProblem, 'severity' | 'hint' | 'code' | 'steps'>> {
  readonly message: string;
  /** See ConfigProblem. */
  readonly preventsFailover?: true;
  /** A remedy that mixes text and commands. It replaces `hint`. */
  readonly fix?: Advice;
  /** A likely correction of cluster.xml, which is shown instead of the remedy next to a position in the file. */
  readonly suggestion?: string | undefined;
}

export interface UnmetRequirement extends Complaint {
  readonly wanted: Requirement;
}

export function error(message: string, hint: string): Complaint {
  return { severity: 'error', message, hint };
}

export function warning(message: string, hint: string): Complaint {
  return { severity: 'warning', message, hint };
}
