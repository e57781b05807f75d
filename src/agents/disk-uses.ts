/** The disks that OCF agents write to, and with them the types that are mapped to those agents. */
import type { DiskUse } from '#src/libvirt/disk-uses.ts';
import type { Attributes } from './attributes.ts';
import { blockDevice } from './mapped/block-device.ts';

export function ocfDiskUses(attributes: Attributes): readonly DiskUse[] {
  const parameter = (name: string): string => (attributes[`param_${name}`] ?? attributes[name] ?? '').trim();
  const agent = (attributes['agent'] ?? attributes['type'])?.split(':').at(-1);
  if (agent === 'iSCSILogicalUnit') return atPath(parameter('path'), 'host');
  const options = parameter('options').split(',');
  if (agent !== 'Filesystem' || options.includes('bind') || options.includes('rbind')) return [];
  const isShared = ['gfs2', 'ocfs2'].includes(parameter('fstype')) || options.includes('ro');
  return atPath(blockDevice(parameter('device')), isShared ? 'shared' : 'host');
}

/** Excludes network file systems (`server:/export` and `//server/share`), whose server coordinates the writers. */
function atPath(source: string, access: DiskUse['access']): readonly DiskUse[] {
  return /^\/(?!\/)/.test(source) ? [{ source, access }] : [];
}
