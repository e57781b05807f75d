/** Whether the locks of a volume group are those that lvmlockd gets from this cluster. Pure. */
import type { Finding, Wanted } from '../wanted.ts';

/** A volume group as vgs shows it. */
export interface VolumeGroup {
  readonly name: string;
  /** `dlm`, `sanlock`; empty for a group of one host. */
  readonly lockType: string;
  /** With `dlm`: a version and the name of the cluster, `1.0.0:vm`. */
  readonly lockArgs: string;
}

/** LVM asks both for the new locks, and refuses while a volume is in use. */
const CONDITION = 'with picket and lvmlockd running, and its volumes active nowhere';

/** `told`: by `vgs --noheadings -o vg_name,vg_lock_type,vg_lock_args`. */
export function readGroups(told: string): readonly VolumeGroup[] {
  return told.split('\n').flatMap((line) => {
    const [name = '', lockType = '', lockArgs = ''] = line.trim().split(/\s+/);
    return name === '' ? [] : [{ name, lockType, lockArgs }];
  });
}

/** `cluster`: the name of this one. */
export function lockFindings(
  wanted: Wanted,
  { name, lockType, lockArgs }: VolumeGroup,
  cluster: string,
): readonly Finding[] {
  const found = (message: string, hint: string): readonly Finding[] => [
    { wanted, severity: 'error', message, hint: `${hint}, ${CONDITION}` },
  ];
  // The first start gives it some.
  if (lockType === '' || lockType === 'none') return [];
  const change = `vgchange --lock-type none --lock-opt force ${name} && vgchange --lock-type dlm ${name}`;
  if (lockType !== 'dlm') return found(`volume group "${name}" has locks of ${lockType}, not of DLM`, change);
  const owner = lockArgs.split(':')[1] ?? cluster;
  if (owner === cluster) return [];
  return found(`volume group "${name}" belongs to the cluster "${owner}", not to "${cluster}"`, change);
}
