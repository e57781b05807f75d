/** Interprets the attributes of an OCF resource that mounts a file system or otherwise writes to a disk. */
import type { DiskUse } from '#src/libvirt/disk-uses.ts';
import type { Attributes } from './attributes.ts';
import { blockDevice } from './mapped/block-device.ts';

export function ocfParameter(attributes: Attributes, name: string): string {
  return (attributes[`param_${name}`] ?? attributes[name] ?? '').trim();
}

export function ocfAgentName({ agent, type }: Attributes): string | undefined {
  return (agent ?? type)?.split(':').at(-1);
}

/** Undefined unless the resource is a file system. */
export function mountMode(attributes: Attributes): 'ro' | 'rw' | 'bind' | undefined {
  if (ocfAgentName(attributes) !== 'Filesystem') return undefined;
  const options = ocfParameter(attributes, 'options').split(/\s*,\s*/);
  if (options.includes('bind') || options.includes('rbind')) return 'bind';
  return options.findLast((option) => option === 'ro' || option === 'rw') ?? 'rw';
}

export function ocfDiskUses(attributes: Attributes): readonly DiskUse[] {
  if (ocfAgentName(attributes) === 'iSCSILogicalUnit')
    return atPath(ocfParameter(attributes, 'path'), 'exclusive');
  const mode = mountMode(attributes);
  if (mode === undefined || mode === 'bind') return [];
  const isShared = mode === 'ro' || ['gfs2', 'ocfs2'].includes(ocfParameter(attributes, 'fstype'));
  return atPath(blockDevice(ocfParameter(attributes, 'device')), isShared ? 'shared' : 'host');
}

/** Excludes network file systems (`server:/export` and `//server/share`), whose server coordinates the writers. */
function atPath(source: string, access: DiskUse['access']): readonly DiskUse[] {
  return /^\/(?!\/)/.test(source) ? [{ source, access }] : [];
}
