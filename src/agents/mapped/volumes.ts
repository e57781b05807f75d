/** The types based on the OCF agent LVM-activate: lvm (one node at a time) and clvm (shared). */
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import { attribute, flag, NFS_LOCK, passed, SELF_FENCE, wrong } from './attribute-kinds.ts';
import { given, type MappedType } from './mapped-type.ts';

const MODES = ['tagging', 'system_id', 'lvmlockd', 'clvmd'];

const VOLUME = passed('lv_name', 'lvname');
const PARTIAL = flag('partial_activation', 'partial_activation', 'no');

export const LVM: MappedType = {
  type: 'lvm',
  agent: 'heartbeat:LVM-activate',
  attributes: [
    attribute('name', { required: true }),
    passed('vg_name', 'vgname', { required: true }),
    VOLUME,
    passed('vg_access_mode', 'vg_access_mode', { default: 'tagging', anyCase: true }),
    passed('activation_mode', 'activation_mode', { default: 'exclusive', anyCase: true }),
    passed('tag', 'tag', { default: 'picket' }),
    PARTIAL,
    SELF_FENCE,
    NFS_LOCK,
  ],
  review,
  hasLockspace: (attributes) => given(attributes, 'vg_access_mode') === 'lvmlockd',
};

export const CLVM: MappedType = {
  type: 'clvm',
  agent: LVM.agent,
  fixed: { vg_access_mode: 'lvmlockd' },
  attributes: [
    attribute('name', { required: true }),
    attribute('vg_name', { shapes: 'vgname' }),
    VOLUME,
    passed('activation_mode', 'activation_mode', { default: 'shared', choices: ['shared', 'exclusive'] }),
    PARTIAL,
    SELF_FENCE,
    NFS_LOCK,
  ],
  derived: { vgname: groupOf },
  hasLockspace: () => true,
};

/** The volume group of a clvm resource. */
export function groupOf(attributes: Attributes, name: string): string {
  return given(attributes, 'vg_name') ?? name;
}

function review(attributes: Attributes): readonly AttributeFinding[] {
  const mode = given(attributes, 'vg_access_mode') ?? 'tagging';
  if (!MODES.includes(mode))
    return [wrong('vg_access_mode', `vg_access_mode must be one of ${MODES.join(', ')}, not "${mode}"`)];
  if (mode === 'clvmd')
    return [
      wrong(
        'vg_access_mode',
        'clvmd requires cman or corosync',
        'convert the volume group to lvmlockd with vgchange --lock-type dlm',
      ),
    ];
  const activation = given(attributes, 'activation_mode') ?? 'exclusive';
  if (activation !== 'exclusive' && activation !== 'shared')
    return [wrong('activation_mode', `activation_mode must be exclusive or shared, not "${activation}"`)];
  if (activation === 'shared' && mode !== 'lvmlockd')
    return [wrong('activation_mode', `shared activation requires lvmlockd, not ${mode}`)];
  return [];
}
