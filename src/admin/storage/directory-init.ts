/** `picket disk init DIRECTORY`: tests a shared directory from all nodes, and records it as a pool. */
import { find, readTree } from '#src/base/xml/tree.ts';
import { SHARED } from '#src/libvirt/image-locks.ts';
import { markerOf, REPLY, readMarker, recordedPools, recordOf } from './designs/directory.ts';
import { directoryOf } from './designs/files.ts';
import { takeInventory } from './inventory.ts';
import { type Cluster, fail, fileSystemAt, type Node } from './node.ts';
import { applicable, nodesWhere, onEach, type Plan, type Step, settled, success } from './plan.ts';
import { disableUnits } from './prepare-hosts.ts';
import { requireSharedDirectory } from './shared-directory.ts';
import { planSshTrust } from './ssh-trust.ts';

export interface DirectoryRequest {
  readonly sshKeys: boolean;
  readonly lockCheck?: boolean;
}

const SOCKET = '/run/picket-storage.nbd';
/** Of the FUSE file systems, libvirt's virFileIsSharedFS recognizes only GlusterFS and Quobyte. */
const LOCAL_TO_LIBVIRT = /^fuse\.(?!glusterfs|quobyte)/;

export async function planDirectoryInit(
  cluster: Cluster,
  root: string,
  request: DirectoryRequest,
): Promise<Plan> {
  const { local, nodes, random } = cluster;
  const requireMounts = () => settled(nodes.map((node) => requireNetworkMount(node, root)));
  const types = await requireMounts();
  const inventory = await takeInventory(cluster);
  if (inventory.pools.some(({ name, design }) => name === root && design === 'gfs2'))
    return { steps: [], result: success(`${root} is already a pool`) };
  const recorded = await recordedPools(nodes);
  const marked = await readMarker(local, root);
  const known = recorded.find(({ id }) => id === marked);
  if (marked !== undefined && known === undefined)
    fail(
      `${root} is the pool of another cluster, whose guests may be using its disks. Specify another directory. If that cluster no longer exists, delete ${markerOf(root)}`,
    );
  if (known !== undefined && known.root !== root) fail(`${root} is already the pool ${known.root}`);
  const pool = known ??
    recorded.find((one) => one.root === root) ?? { root, id: Buffer.from(random.bytes(16)).toString('hex') };
  const texts = await settled(nodes.map((node) => node.text(recordOf(pool))));
  const directory = directoryOf(root);

  async function test(): Promise<void> {
    await requireMounts();
    await local
      .run(['mkdir', '-p', '-m', '755', directory])
      .catch((error: Error) =>
        fail(`${error.message}. Picket writes as root, so export it with no_root_squash`),
      );
    await requireSharedDirectory(
      cluster,
      nodes,
      directory,
      'Mount the same file system on all nodes',
      async (probe) => {
        await requireQemuAccess(local, nodes, probe);
        if (request.lockCheck !== false) await requireLocks(local, nodes, probe, root);
      },
    );
  }
  const steps: Step[] = [
    {
      text: `Verify that all nodes share ${root}${request.lockCheck === false ? '' : ' and its locks'}, and that QEMU can write to it`,
      changesNothing: true,
      run: test,
    },
    ...(request.sshKeys ? await planSshTrust(nodes) : []),
    ...(await disableUnits(inventory.nodes)),
    ...onEach(await denyingNfs(nodes, types), 'Allow guests to use NFS under SELinux', (node) =>
      node.run(['setsebool', '-P', 'virt_use_nfs', 'on']),
    ),
    // The record comes first, so that a repeated command recognizes its own marker.
    ...onEach(
      nodes.filter((_, index) => texts[index] === undefined),
      `Record the pool ${root}`,
      (node) => node.write(recordOf(pool), `${root}\n`),
    ),
    ...onEach(marked === undefined ? [local] : [], `Write ${markerOf(root)}`, async () => {
      await requireMounts();
      if ((await readMarker(local, root)) !== undefined) fail(`another cluster has just set up ${root}`);
      await local.write(markerOf(root), `${pool.id}\n`);
    }),
  ];
  const isOnly = inventory.pools.every(
    ({ name, design, isOwned }) => name === root || (design === 'drbd' && !isOwned),
  );
  return {
    steps,
    warnings: applicable([
      request.lockCheck === false && 'Without locks, only fencing prevents a second copy of a guest.',
      types.includes('nfs') &&
        'With NFSv3, a guest can stay down until its failed host has booted. Mount the directory with vers=4.1 or later.',
      ...[...new Set(types)]
        .filter((type) => LOCAL_TO_LIBVIRT.test(type))
        .map(
          (type) =>
            `libvirt mistakes ${type} for a local file system, and refuses live migrations. Use the kernel's client, or create each guest with --set migrate_unsafe=yes.`,
        ),
    ]),
    result: success(
      `The storage is ready. Next, run: picket guest create NAME --memory SIZE --disk SIZE --image FILE${isOnly ? '' : ` --pool ${root}`}`,
    ),
  };
}

async function denyingNfs(nodes: readonly Node[], types: readonly string[]): Promise<readonly Node[]> {
  const clients = nodes.filter((_, index) => types[index]?.startsWith('nfs'));
  return nodesWhere(clients, async (node) =>
    (await node.attempt(['getsebool', 'virt_use_nfs'])).stdout.includes('--> off'),
  );
}

/** Returns the type of the file system. */
async function requireNetworkMount(node: Node, root: string): Promise<string> {
  // The trailing dot triggers an automount.
  const { code, stderr } = await node.attempt(['stat', '-f', `${root}/.`], REPLY);
  if (code !== 0)
    fail(
      `cannot access the directory ${root} on ${node.name}: ${stderr.trim().replace(/.*: /, '') || 'no reply'}. Mount it on all nodes, or specify a device such as /dev/sdb`,
    );
  const { type } = await fileSystemAt(node, root);
  if (!SHARED.includes(type))
    fail(
      `${root} is on a local file system (${type}) on ${node.name}. Mount the shared one there, and add it to /etc/fstab`,
    );
  return type;
}

/** The user and the group, as `UID:GID`. */
async function qemuOwner(node: Node): Promise<string> {
  const models = find(readTree(await node.run(['virsh', 'capabilities'])), 'host', 'secmodel', 'baselabel');
  return (
    models.map(({ text }) => /^\+(\d+):\+(\d+)$/.exec(text.trim())?.slice(1).join(':')).find(Boolean) ?? '0:0'
  );
}

/** libvirt gives an image to QEMU's user, and the image keeps that owner during a migration. */
async function requireQemuAccess(local: Node, nodes: readonly Node[], probe: string): Promise<void> {
  const owner = await qemuOwner(local);
  const { code } = await local.attempt(['chown', owner, probe]);
  for (const node of nodes) {
    const own = await qemuOwner(node);
    const [user = '', group = ''] = own.split(':');
    const write = ['dd', 'if=/dev/zero', `of=${probe}`, 'bs=4096', 'count=1', 'conv=nocreat,notrunc,fsync'];
    const exit = await node.attempt([
      'setpriv',
      `--reuid=${user}`,
      `--regid=${group}`,
      '--clear-groups',
      ...write,
    ]);
    const remedy =
      own !== owner
        ? `Give that user the same ID on all nodes; it is ${owner} on ${local.name}`
        : code === 0
          ? 'Allow that user to enter the directory and its parents'
          : 'Root cannot change the owner of a file, so export the directory with no_root_squash';
    if (exit.code !== 0)
      fail(
        `QEMU's user (${own}) cannot write to the directory on ${node.name}: ${exit.stderr.trim().split('\n')[0]?.replace(/.*: /, '')}. ${remedy}`,
      );
  }
}

/** This uses QEMU's own locks, because flock(1) can work where they do not. */
async function requireLocks(local: Node, nodes: readonly Node[], probe: string, root: string): Promise<void> {
  // qemu-nbd exits after its first client. One from an interrupted command is ended in the same way.
  const release = () => local.attempt(['qemu-img', 'info', '-f', 'raw', `nbd+unix:///?socket=${SOCKET}`]);
  await release();
  await local.run(['qemu-img', 'create', '-q', '-f', 'qcow2', probe, '1M']);
  await local.run(['qemu-nbd', '--fork', '--format=qcow2', `--socket=${SOCKET}`, probe]);
  try {
    for (const node of nodes.filter(({ id }) => id !== local.id)) {
      const { code, stderr } = await node.attempt(['qemu-img', 'info', '-f', 'qcow2', probe]);
      if (code === 0)
        fail(
          `${node.name} can open an image in ${root} that QEMU has locked on ${local.name}. For NFS, mount it with vers=4.1 or later, and without local_lock. To rely on fencing alone, specify --no-lock-check`,
        );
      if (!/Failed to (get|lock)/.test(stderr))
        fail(`cannot test the locks on ${node.name}: ${stderr.trim()}`);
    }
  } finally {
    await release();
  }
}
