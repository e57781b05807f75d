/** A directory pool on the kernel's NFS server, for the pair that `picket init` sets up. Each test continues from the previous one. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type DirectoryPool, directoryPool } from '#test/lab/directory-pool.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { skipAfterFailure } from '#test/runner/sequence.ts';
import { asOperator, createBareHosts, initCluster, shell } from './bare-hosts.ts';
import { lastConsoles, statusWhen, together, WAIT_MS } from './cluster.ts';
import type { VmLab } from './lab.ts';
import { mountNfs, NFS_ROOT, serveNfs } from './nfs-server.ts';

const DEFAULT_LEASE = 90;
const SHORT_LEASE = 30;

let lab: VmLab;
let pool: DirectoryPool;

beforeAll(async () => {
  lab = await createBareHosts({ thirdHost: true });
  await serveNfs(lab, DEFAULT_LEASE);
  await initCluster(lab, 'keepalive="2s" deadtime="30s" restart_hold="120s"');
  pool = directoryPool({
    root: NFS_ROOT,
    shared: lab.shared,
    sharedOnHosts: '/shared',
    deadline: WAIT_MS,
    shell: (node, lines) => (node === 'n1' ? asOperator(lab, lines) : shell(lab, node, lines)),
    statusWhen: (...args) => statusWhen(lab, ...args),
  });
});
skipAfterFailure();
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(() => lab?.destroy());

test('a mount without shared locks is refused, and a correct one becomes a pool', async () => {
  await mountNfs(lab, 'n1');
  await mountNfs(lab, 'n2', 'vers=3,nolock');
  await expect(asOperator(lab, `picket disk init ${NFS_ROOT} --yes`)).rejects.toThrow('that QEMU has locked');
  await shell(lab, 'n2', `umount ${NFS_ROOT}`);
  await mountNfs(lab, 'n2');
  await pool.init();
});

test('a guest is created', () => pool.create());

test('a guest is imported, grown, backed up and restored', () => pool.importAndRestore());

test.for([DEFAULT_LEASE, SHORT_LEASE])(
  'a guest survives a power loss with a lease of %i s',
  async (lease) => {
    if (lease !== DEFAULT_LEASE) {
      await lab.reach('n2');
      await mountNfs(lab, 'n2');
      await shell(lab, 'n2', 'virsh domcapabilities');
      await together(lab);
      await pool.whileStopped('web', () => serveNfs(lab, lease));
      expect(await shell(lab, WITNESS, 'cat /proc/fs/nfsd/nfsv4leasetime')).toContain(`${lease}`);
    }
    await pool.gather(['web'], 'n2');
    console.log(
      `seconds to the first write, lease ${lease} s:`,
      await pool.failOver(['web'], () => lab.powerOff('n2')),
    );
  },
);
