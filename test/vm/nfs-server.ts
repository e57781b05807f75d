/** The kernel's NFS server on the third virtual host, and its mounts on the nodes. */
import { WITNESS } from '#test/lab/lab.ts';
import type { VmLab } from './lab.ts';

export const NFS_EXPORT = '/disk/guests';
export const NFS_ROOT = '/srv/nfs';

/** Starts or restarts the server. The host must be running. */
export async function serveNfs(lab: VmLab, leaseSeconds: number, graceSeconds = leaseSeconds): Promise<void> {
  const script = `mkdir -p -m 777 ${NFS_EXPORT}
    printf '[nfsd]\\nlease-time=${leaseSeconds}\\ngrace-time=${graceSeconds}\\n' >/etc/nfs.conf
    echo '${NFS_EXPORT} 10.77.0.0/16(rw,sync,fsid=0,no_root_squash,no_subtree_check)' >/etc/exports
    systemctl restart nfs-server`;
  await lab.must(WITNESS, ['sh', '-ec', script]);
}

export async function mountNfs(lab: VmLab, node: string, options = 'vers=4.2'): Promise<void> {
  const source = `${lab.address(WITNESS, 'lan0')}:${options.includes('vers=3') ? NFS_EXPORT : '/'}`;
  await lab.must(node, ['mount', '--mkdir', '-t', 'nfs', '-o', options, source, NFS_ROOT]);
}
