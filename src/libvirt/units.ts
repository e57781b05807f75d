/** Detects which systemd units run libvirt. Newer distributions enable one daemon per hypervisor instead of libvirtd. */
import type { Files } from '#src/base/ports.ts';

const ENABLED_SOCKETS = '/etc/systemd/system/sockets.target.wants';

export async function isSocketEnabled(files: Pick<Files, 'stat'>, socket: string): Promise<boolean> {
  return (await files.stat(`${ENABLED_SOCKETS}/${socket}`).catch(() => undefined)) !== undefined;
}

export async function libvirtDaemon(files: Pick<Files, 'stat'>, driver: 'qemu' | 'libxl'): Promise<string> {
  const modular = driver === 'qemu' ? 'virtqemud' : 'virtxend';
  return (await isSocketEnabled(files, `${modular}.socket`)) ? modular : 'libvirtd';
}
