/**
 * `picket guest create` of version 0.2.0 required every CPU feature that the hosts had on that day, so libvirt refuses the
 * start once an update has removed one. With `check='none'`, the guest boots without that feature. libvirt still checks
 * each migration against the features of the running guest.
 */
import { find, readTree } from '#src/base/xml/tree.ts';

/** Takes a definition as libvirt prints it. One that an operator has written, or that has `check='full'`, is unchanged. */
export function withRelaxedCpu(xml: string): string {
  if (find(readTree(xml), 'metadata', 'picket:created').length === 0) return xml;
  return xml.replace(/(<cpu mode='custom'[^>]* check=)'partial'/, "$1'none'");
}
