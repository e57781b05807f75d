/**
 * Directories on the system disk, in memory or in the kernel, without which the host cannot run. Any other path may be
 * on storage that hangs, including /usr/local and libvirt's images. The kernel's NFS server files can hang too.
 */
const OWN =
  /^\/(usr\/(?!local\/)|bin\/|sbin\/|lib\w*\/|etc\/|run\/|tmp\/|dev\/|sys\/|proc\/(?!fs\/)|var\/(log|lib\/picket)\/)/;

export function isOwnStorage(path: string): boolean {
  return OWN.test(path);
}
