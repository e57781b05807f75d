/** Reads the block size of a DRBD volume, and describes how to set an option in a resource's file. */
import { type DrbdDefinition, valuesOf } from './definitions.ts';

/** The logical sector size that DRBD 9 is configured to use for its device, or 0. */
export function blockSizeOf(definition: DrbdDefinition): number {
  return Number(valuesOf(definition, 'disk/block-size', '0')[0]) || 0;
}

/** A hint to set the option for all resources, or to change it where this resource overrides it. */
export function setOption(
  {
    own,
    file,
    template = '/etc/drbd.d/global_common.conf',
  }: Pick<DrbdDefinition, 'own' | 'file' | 'template'>,
  option: string,
  line: string,
): string {
  const place = own.has(option) ? `in ${file}, set` : `in the "common" section of ${template}, set`;
  return `${place} ${line} and run drbdadm adjust all`;
}
