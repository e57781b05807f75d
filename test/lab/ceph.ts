/** The smallest Ceph: one monitor and one OSD in memory on a lab host, with cephx and without a manager. It listens on lan0. */
import { randomUUID } from 'node:crypto';
import type { Lab } from './lab.ts';

export const CEPH_PACKAGES = ['ceph-mon', 'ceph-osd', 'ceph-common', 'qemu-block-extra'];
export const CEPHFS_PACKAGES = ['ceph-mds', 'ceph-fuse'];

export interface Ceph {
  /** Runs `ceph` or `rbd` commands as the administrator. The pool is named `vms`. */
  admin(script: string): Promise<string>;
  /** Stores a key in the node's libvirt, as a private secret. The right one is that of a user with `profile rbd`. */
  setKey(node: string, key: 'right' | 'wrong'): Promise<void>;
  /** Drops Ceph's packets to the node, or stops dropping them. */
  setReachable(node: string, isReachable: boolean): Promise<void>;
  /** The `<disk>` element for an image in the pool. */
  disk(image: string): string;
  /** Starts a metadata server for the CephFS `guests`. Without a manager, only its quota provides the free space. */
  createFileSystem(): Promise<void>;
  /** Mounts it now and at every boot. This uses ceph-fuse, because the hosts share the kernel of the test. */
  mount(node: string, path: string): Promise<void>;
}

/** The host must be running. Ceph stops with it. */
export async function startCeph(lab: Lab, host: string): Promise<Ceph> {
  const address = lab.address(host, 'lan0');
  const [fsid, secret] = [randomUUID(), randomUUID()];
  async function shell(node: string, script: string): Promise<string> {
    const { code, stdout, stderr } = await lab.exec(node, ['sh', '-ec', script], { timeout: 180_000 });
    if (code !== 0) throw new Error(`${node}: ${script}: exit code ${code}\n${stdout}${stderr}`);
    return stdout.trim();
  }
  const admin = (script: string): Promise<string> =>
    shell(host, `mkdir -p /run/ceph; cd /run/ceph; export CEPH_CONF=/run/ceph/ceph.conf\n${script}`);
  await admin(`mkdir mon osd; cat >ceph.conf <<END
[global]
fsid = ${fsid}
mon_host = ${address}
public_network = ${address.replace(/\d+$/, '0/24')}
keyring = /run/ceph/keyring
log_to_file = false
mon_cluster_log_to_file = false
mon_data = /run/ceph/mon
osd_data = /run/ceph/osd
osd_objectstore = memstore
memstore_device_bytes = 1073741824
osd_pool_default_size = 1
osd_pool_default_pg_autoscale_mode = off
osd_crush_chooseleaf_type = 0
END
    ceph-authtool -C keyring -g -n mon. --cap mon 'allow *'
    ceph-authtool keyring -g -n client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mds 'allow *'
    ceph-authtool keyring -g -n mds.a --cap mon 'allow profile mds' --cap osd 'allow *' --cap mds allow
    ceph-authtool keyring -g -n client.guests --cap mon 'allow r' --cap osd 'allow rw' --cap mds 'allow rw'
    ceph-authtool keyring -g -n osd.0 --cap mon 'allow profile osd' --cap osd 'allow *'
    ceph-authtool keyring -g -n client.libvirt --cap mon 'profile rbd' --cap osd 'profile rbd pool=vms'
    ceph-authtool keyring -p -n client.libvirt | tr -d '\\n' >${lab.shared}/right.key
    ceph-authtool --gen-print-key | tr -d '\\n' >${lab.shared}/wrong.key
    monmaptool --create --fsid ${fsid} --addv a '[v2:${address}:3300,v1:${address}:6789]' map
    ceph-mon --mkfs -i a --monmap map
    setsid -f ceph-mon -f -i a >mon.log 2>&1
    ceph osd create ${fsid}
    ceph-osd -i 0 --mkfs --osd-uuid ${fsid}
    setsid -f ceph-osd -f -i 0 >osd.log 2>&1
    ceph osd pool create vms 4
    rbd pool init vms`);
  return {
    admin,
    async setKey(node, key) {
      const xml = `<secret private='yes'><uuid>${secret}</uuid><usage type='ceph'><name>vms</name></usage></secret>`;
      await shell(
        node,
        `virsh secret-dumpxml ${secret} || echo "${xml}" | virsh secret-define /dev/stdin
        virsh secret-set-value ${secret} --file ${lab.shared}/${key}.key`,
      );
    },
    async setReachable(node, isReachable) {
      await admin(`ip route ${isReachable ? 'del' : 'add'} blackhole ${lab.address(node, 'lan0')}`);
    },
    async createFileSystem() {
      await admin(`ceph osd pool create metadata 4; ceph osd pool create data 4; ceph fs new guests metadata data
        setsid -f ceph-mds -f -i a --mds-data /run/ceph >mds.log 2>&1
        ceph auth get client.guests -o ${lab.shared}/cephfs.keyring
        until ceph mds stat | grep -q up:active; do sleep 0.5; done
        mkdir root; [ -e /dev/fuse ] || mknod /dev/fuse c 10 229; ceph-fuse root >fuse.log 2>&1
        python3 -c 'import os; os.setxattr("root", "ceph.quota.max_bytes", b"900000000")'; umount root`);
    },
    async mount(node, path) {
      await shell(
        node,
        `mkdir -p ${path}; cat >/etc/systemd/system/cephfs.service <<END
[Service]
ExecStartPre=-/bin/mknod /dev/fuse c 10 229
ExecStart=/usr/bin/ceph-fuse -f -c /dev/null -m ${address} --id guests -k ${lab.shared}/cephfs.keyring ${path}
[Install]
WantedBy=multi-user.target
END
        systemctl enable --now cephfs; timeout 60 sh -c 'until mountpoint -q ${path}; do sleep 0.2; done'`,
      );
    },
    disk: (image) => `<disk type='network' device='disk'>
      <driver name='qemu' type='raw' cache='none'/>
      <auth username='libvirt'><secret type='ceph' uuid='${secret}'/></auth>
      <source protocol='rbd' name='vms/${image}'><host name='${address}' port='6789'/></source>
      <target dev='vda' bus='virtio'/></disk>`,
  };
}
