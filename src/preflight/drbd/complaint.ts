/** What a check of DRBD says, and ways out. Pure. */
import type { DrbdDefinition } from './definitions.ts';

/** Something in a host's configuration that endangers a DRBD resource, with the way out. */
export interface Complaint {
  readonly severity: 'error' | 'warning';
  readonly message: string;
  readonly hint: string;
}

export function error(message: string, hint: string): Complaint {
  return { severity: 'error', message, hint };
}

export function warning(message: string, hint: string): Complaint {
  return { severity: 'warning', message, hint };
}

/** Way out by a line that holds for all resources, or changes the one that this resource has itself. */
export function setOption(
  { own, file }: Pick<DrbdDefinition, 'own' | 'file'>,
  option: string,
  line: string,
): string {
  const place = own.has(option)
    ? `change it in ${file}`
    : 'put into "common" of /etc/drbd.d/global_common.conf';
  return `${place}: ${line} and run drbdadm adjust all`;
}
