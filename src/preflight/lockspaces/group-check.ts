/** Checks that a shared volume group uses this cluster's DLM for its locks. */
import type { Requirement, UnmetRequirement } from '../requirements.ts';

/** A volume group as vgs shows it. */
export interface VolumeGroup {
  readonly name: string;
  /** `dlm` or `sanlock`; empty for a local volume group. */
  readonly lockType: string;
  /** With `dlm`: a version and the name of the cluster, `1.0.0:vm`. */
  readonly lockArgs: string;
}

/** LVM needs both daemons to create the new locks, and refuses while a volume is active. */
const CONDITION =
  'while picket and lvmlockd are running and the volumes of the group are inactive on all nodes';

/** Parses the output of `vgs --noheadings -o vg_name,vg_lock_type,vg_lock_args`. */
export function readGroups(output: string): readonly VolumeGroup[] {
  return output.split('\n').flatMap((line) => {
    const [name = '', lockType = '', lockArgs = ''] = line.trim().split(/\s+/);
    return name === '' ? [] : [{ name, lockType, lockArgs }];
  });
}

/** `cluster` is the name of this cluster. */
export function lockFindings(
  wanted: Requirement,
  { name, lockType, lockArgs }: VolumeGroup,
  cluster: string,
): readonly UnmetRequirement[] {
  const found = (message: string, hint: string): readonly UnmetRequirement[] => [
    { wanted, severity: 'error', message, hint: `${hint}, ${CONDITION}` },
  ];
  // A group without locking is fine, because the first start of the resource enables it.
  if (lockType === '' || lockType === 'none') return [];
  const change = `vgchange --lock-type none --lock-opt force ${name} && vgchange --lock-type dlm ${name}`;
  if (lockType !== 'dlm')
    return found(`volume group "${name}" uses ${lockType} locking instead of DLM`, change);
  const owner = lockArgs.split(':')[1] ?? cluster;
  if (owner === cluster) return [];
  return found(`volume group "${name}" belongs to cluster "${owner}", not "${cluster}"`, change);
}
