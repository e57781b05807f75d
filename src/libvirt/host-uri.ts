/** Selects the local libvirt URI: Xen on a Xen host, and QEMU otherwise. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';

export const QEMU_URI = 'qemu:///system';
export const XEN_URI = 'xen:///';

/** Never rejects. */
export async function hostUri(files: Pick<Files, 'read'>): Promise<string> {
  return (await isXenHost(files)) ? XEN_URI : QEMU_URI;
}

/** Whether Xen runs guests here. Never rejects. */
export async function isXenHost(files: Pick<Files, 'read'>): Promise<boolean> {
  return isXen(await readTextOrEmpty(files, XEN_CAPABILITIES));
}

/** This file distinguishes a Xen host (dom0) from a Xen guest. */
export const XEN_CAPABILITIES = '/proc/xen/capabilities';

export function isXen(capabilities: string): boolean {
  return capabilities.includes('control_d');
}
