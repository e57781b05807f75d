/** Things that a cluster.xml names and a host must have: programs, units, devices and so on. */
import type { ConfigProblem } from '#src/config/model.ts';
import type { Place } from '#src/config/problems.ts';
import type { DrbdUse } from './drbd/use.ts';
import type { LockspaceUse } from './lockspaces/use.ts';

export type Wanted = {
  /** The part of the file that needs the thing, as messages call it: `script "web"`. */
  readonly by: string;
  readonly place: Place;
  /** Id of the resource that names the thing; absent where none does. */
  readonly resource?: string;
  /** The service that starts nowhere without the thing; absent where none needs it. */
  readonly service?: string;
} & Thing;

/** Paths are absolute; `program` may also be a name that is looked up in PATH. */
export type Thing =
  | { readonly kind: 'program' | 'file' | 'device' | 'folder'; readonly path: string }
  /** A folder to mount something on: it is made where it is missing. */
  | { readonly kind: 'mountpoint'; readonly path: string }
  | { readonly kind: 'interface'; readonly name: string }
  /** An address of the host itself, for heartbeats. */
  | { readonly kind: 'address'; readonly ip: string }
  /** An OCF agent: `heartbeat:IPaddr2`. */
  | { readonly kind: 'agent'; readonly name: string }
  /** A unit of systemd, with its ending. */
  | { readonly kind: 'unit'; readonly name: string }
  /** A volume group of LVM. */
  | { readonly kind: 'group'; readonly name: string }
  /** A resource of DRBD. `use`: absent where another agent than Picket's makes it Primary. */
  | { readonly kind: 'drbd'; readonly name: string; readonly use?: DrbdUse }
  /** Locks from the kernel's lock manager, for storage that several nodes use at once. */
  | { readonly kind: 'lockspace'; readonly locks: LockspaceUse }
  /** Another hypervisor than Xen, on which the attribute of a guest has no effect. */
  | { readonly kind: 'not-xen'; readonly attribute: string; readonly why: string }
  /** A guest of libvirt. Nodes hand on definitions, so it need not be known here. */
  | { readonly kind: 'guest'; readonly name: string };

/** A problem of the host. The severity defaults to `warning`, because the host can be fixed before the service starts. */
export interface Complaint extends Partial<Pick<ConfigProblem, 'severity' | 'hint' | 'code' | 'steps'>> {
  readonly message: string;
}

export interface Finding extends Complaint {
  readonly wanted: Wanted;
}

export function error(message: string, hint: string): Complaint {
  return { severity: 'error', message, hint };
}

export function warning(message: string, hint: string): Complaint {
  return { severity: 'warning', message, hint };
}
