/** Checks that the volume groups exist on this host, and that the shared ones use this cluster's DLM for their locks. */
import { suggestion } from '#src/base/suggest.ts';
import { advise } from '#src/conditions/advise.ts';
import { type AskPorts, askAsRoot } from './ask-host.ts';
import { VGS_OPTIONS } from './disks/group-uuids.ts';
import type { Requirement, RequirementOf, UnmetRequirement } from './requirements.ts';

/** A volume group as vgs shows it. */
interface VolumeGroup {
  readonly name: string;
  /** `dlm` or `sanlock`; empty for a local volume group. */
  readonly lockType: string;
  /** With `dlm`: a version and the name of the cluster, `1.0.0:vm`. */
  readonly lockArgs: string;
}

/** LVM needs both daemons to create the new locks, and refuses while a volume is active. */
const CONDITION =
  'while picket and lvmlockd are running and the volumes of the group are inactive on all nodes';

/** Returns undefined if vgs fails or times out. */
async function volumeGroups(ports: AskPorts): Promise<readonly VolumeGroup[] | undefined> {
  const output = await askAsRoot(ports, 'vgs', [...VGS_OPTIONS, '-o', 'vg_name,vg_lock_type,vg_lock_args']);
  return output?.split('\n').flatMap((line) => {
    const [name = '', lockType = '', lockArgs = ''] = line.trim().split(/\s+/);
    return name === '' ? [] : [{ name, lockType, lockArgs }];
  });
}

/** Inactive, foreign and shared groups are treated as present, because this host may activate them. */
export async function groupFindings(
  ports: AskPorts,
  all: readonly RequirementOf<'group'>[],
): Promise<readonly UnmetRequirement[]> {
  const known = (await volumeGroups(ports))?.map(({ name }) => name);
  return all
    .filter(({ name }) => known?.includes(name) === false)
    .map((wanted) => ({
      wanted,
      message: `volume group ${wanted.name} does not exist`,
      suggestion: suggestion(wanted.name, known ?? []),
      fix: advise`attach its disks to this host, and add them with lvmdevices --adddev if LVM uses a devices file; to list the disks that LVM uses, run there: ${{ command: ['pvs'] }}`,
    }));
}

export async function groupLockFindings(
  ports: AskPorts,
  all: readonly RequirementOf<'lockspace'>[],
): Promise<readonly UnmetRequirement[]> {
  const groups = all.some(({ locks }) => locks.group !== undefined) ? await volumeGroups(ports) : undefined;
  return all.flatMap((wanted) => {
    const group = groups?.find(({ name }) => name === wanted.locks.group);
    return group === undefined ? [] : lockFindings(wanted, group, wanted.locks.cluster);
  });
}

/** `cluster` is the name of this cluster. */
function lockFindings(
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
