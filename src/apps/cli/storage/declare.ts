/** Declares `picket disk`, `picket guest create|cdrom|remove`, `picket node rebuild` and `picket drbd resolve|set-link`. */
import type { NewSize } from '#src/admin/storage/disk-grow.ts';
import type { GuestRequest } from '#src/admin/storage/guest-create.ts';
import { declareRestore } from '../backup/declare-restore.ts';
import { declareSnapshot } from '../backup/declare-snapshot.ts';
import { type GuestAddOptions, guestAttributes } from '../guest/add.ts';
import { CliError } from '../shared/run.ts';
import { type CliCommand, IF_NEEDED, planned, subcommand, withClient } from '../shared/subcommand.ts';
import {
  each,
  file,
  inSession,
  LINK,
  newName,
  repeated,
  runPlanned,
  size,
  withPlacement,
} from './options.ts';

const NO_SSH_KEYS = "do not set up root's SSH keys for live migration";

export function declareStorage(
  program: CliCommand,
  guest: CliCommand,
  node: CliCommand,
  drbd: CliCommand,
): void {
  const disk = program
    .command('disk')
    .description('set up storage, and create, attach, grow, verify or remove disks')
    .example('disk list');
  declareDisk(disk);
  declareGuest(guest);
  declareSnapshot(guest);
  declareRestore(guest);

  planned(node, 'rebuild <node>', 'recreate and resync the DRBD volumes of a replaced server or disk')
    .example('node rebuild node2 --device /dev/sdb')
    .option(
      '--device <path>',
      'new, empty disk of the node (GROUP=PATH for each of several volume groups)',
      repeated,
    )
    .option(
      '--accept-outdated <resource...>',
      "use the peer's copy of these resources even if it may lack the latest writes",
    )
    .option(
      '--replaces <node>',
      'move the DRBD copies of that node to this one, while the guests keep running',
    )
    .option('--no-ssh-keys', NO_SSH_KEYS)
    .option(
      '--pending',
      'wait until the node has rejoined, and copy only the disks and CD images that were created without it',
    )
    .conflicts('device', 'acceptOutdated', 'replaces')
    .handle(async (name, options, command) => {
      if (options.pending === true) {
        const { waitForNode } = await import('./wait-for-node.ts');
        await withClient(command, (client) => waitForNode(client, name).then(() => 0));
      }
      const { planNodeRebuild } = await import('#src/admin/storage/node-rebuild.ts');
      return runPlanned(
        command,
        (cluster) => planNodeRebuild(cluster, name, options),
        options.replaces === undefined ? 'change' : 'change-degraded',
      );
    });

  planned(drbd, 'resolve <resource>', 'compare the two sides of a split brain, and discard one')
    .example('drbd resolve web0')
    .option('--discard <node>', 'node whose changes are discarded')
    .option('--no-snapshot', 'do not keep an LVM snapshot of the discarded copy')
    .handle(async (name, options, command) => {
      const { resolveSplitBrain } = await import('./resolve-command.ts');
      return inSession(command, 'change', (session) => resolveSplitBrain(session, name, options));
    });

  planned(
    drbd,
    'set-link <link>',
    'move replication and migration to another link, while the guests keep running',
  )
    .example('drbd set-link eno2')
    .handle(async (link, _, command) => {
      const { planSetLink } = await import('#src/admin/storage/set-link.ts');
      return runPlanned(command, (cluster) => planSetLink(cluster, link));
    });

  program
    .command('storage-helper', { hidden: true })
    .description('execute the requests of a storage command from standard input')
    .handle(async () => {
      if (process.stdin.isTTY) throw new CliError('this command is internal; see picket disk --help', 2);
      await (await import('#src/host/remote/server.ts')).serveRemoteHost();
      return 0;
    });
}

function declareDisk(disk: CliCommand): void {
  planned(disk, 'init', 'set up an empty disk of each node, or a shared directory, as storage for guests')
    .example('disk init /dev/sdb')
    .argument(
      '[device...]',
      'empty disk or partition (NODE=PATH for a single node), or a directory that all nodes mount; omit it if the volume group exists',
    )
    .choiceOption(
      '--design <name>',
      'a DRBD device for each guest, files on GFS2, or a shared volume group',
      ['drbd', 'gfs2', 'clvm'],
      'drbd',
    )
    .option('--vg <name>', 'name of the local volume group on each node', newName, 'vg0')
    .option(
      '--size <size>',
      'size of the shared device for gfs2 and clvm (default: 90% of the free space)',
      size,
    )
    .option('--link <name>', LINK)
    .option('--no-ssh-keys', NO_SSH_KEYS)
    .option('--no-lock-check', "accept a directory on which QEMU's locks do not reach the other nodes")
    .handle(async (devices, options, command) => {
      const directory = devices.find((path) => /^\/(?!dev\/)./.test(path));
      if (directory !== undefined) {
        if (
          devices.length > 1 ||
          ['design', 'vg', 'size', 'link'].some((name) => command.getOptionValueSource(name) === 'cli')
        )
          throw new CliError(
            'a directory cannot be combined with devices, --design, --vg, --size or --link',
            2,
          );
        const { planDirectoryInit } = await import('#src/admin/storage/directory-init.ts');
        return runPlanned(command, (cluster) => planDirectoryInit(cluster, file(directory), options));
      }
      if (options.design === 'drbd' && (options.size ?? options.link) !== undefined)
        throw new CliError('--size and --link require --design gfs2 or clvm', 2);
      const { planDiskInit } = await import('#src/admin/storage/disk-init.ts');
      return runPlanned(command, (cluster) => planDiskInit(cluster, devices, options));
    });

  subcommand(disk, 'list', 'list the disks, their users and the free space')
    .example('disk list')
    .run(async (client, { json = false }) => {
      const { withCluster } = await import('./connect.ts');
      const { listDisks } = await import('./list-command.ts');
      return withCluster(client, 'list', async (current) => listDisks(await current(), json));
    });

  withPlacement(
    planned(disk, 'create', 'create an empty replicated disk').example('disk create data0 --size 100G'),
  )
    .argument('<name>', 'name of the new disk', newName)
    .requiredOption('--size <size>', 'size of the disk, such as 20G', size)
    .option(...IF_NEEDED)
    .option('--attach <guest>', 'attach the disk to this guest, even while it is running')
    .conflicts('domain', 'peer')
    .handle(async (name, options, command) => {
      const { attach } = options;
      const { planDiskCreate } = await import('#src/admin/storage/disk-create.ts');
      const { planDiskAttach } = await import('#src/admin/storage/disk-attach.ts');
      return runPlanned(
        command,
        (cluster) =>
          attach === undefined
            ? planDiskCreate(cluster, name, options)
            : planDiskAttach(cluster, name, attach, options),
        'change-degraded',
      );
    });

  planned(disk, 'attach <disk> <guest>', 'attach an existing disk to a guest, even while it is running')
    .example('disk attach data0 web0')
    .handle(async (name, guest, _, command) => {
      const { planDiskAttach } = await import('#src/admin/storage/disk-attach.ts');
      return runPlanned(command, (cluster) => planDiskAttach(cluster, name, guest));
    });

  planned(disk, 'grow <disk>', 'grow a disk, even while its guest is running')
    .example('disk grow web0 +10G')
    .argument(
      '<size>',
      'new size, such as 30G, or the amount to add, such as +10G',
      (text): NewSize => ({ bytes: size(text.replace(/^\+/, '')), isRelative: text.startsWith('+') }),
    )
    .handle(async (name, wanted, _, command) => {
      const { planDiskGrow } = await import('#src/admin/storage/disk-grow.ts');
      return runPlanned(command, (cluster) => planDiskGrow(cluster, name, wanted));
    });

  planned(disk, 'verify [disk...]', 'compare the DRBD copies, and report blocks that differ')
    .example('disk verify web0')
    .handle(async (names, _, command) => {
      const { planDiskVerify } = await import('#src/admin/storage/disk-verify.ts');
      return runPlanned(command, (cluster) => planDiskVerify(cluster, names), 'read');
    });

  planned(disk, 'remove <disk>', 'delete an unused disk and its data')
    .example('disk remove data0')
    .option(...IF_NEEDED)
    .handle(async (name, options, command) => {
      const { planDiskRemove } = await import('#src/admin/storage/disk-remove.ts');
      return runPlanned(command, (cluster) => planDiskRemove(cluster, name, options));
    });
}

type CreateOptions = Omit<GuestRequest, 'disk' | 'cdrom'> &
  GuestAddOptions & {
    readonly disk?: readonly number[];
    readonly useDisk?: readonly string[];
    readonly cdrom?: readonly string[];
  };

function guestRequest(
  { disk: sizes = [], useDisk, cdrom: [cdrom, ...moreCdroms] = [], ...options }: CreateOptions,
  extra: readonly string[],
): GuestRequest {
  const hasSource = (options.image ?? cdrom ?? options.pxe ?? options.location) !== undefined;
  const [disk, ...moreDisks] = useDisk ?? (hasSource ? sizes : []);
  if (disk === undefined)
    throw new CliError(
      'specify --disk together with --image, --cdrom, --pxe or --location, or specify --use-disk',
      2,
    );
  if (options.extraArgs !== undefined && options.location === undefined)
    throw new CliError('--extra-args requires --location', 2);
  const attributes = guestAttributes(options);
  return {
    ...options,
    disk,
    moreDisks,
    ...(cdrom !== undefined && { cdrom }),
    moreCdroms,
    extra,
    attributes,
  };
}

function declareGuest(guest: CliCommand): void {
  const create = planned(guest, 'create', 'create a guest with a replicated disk, and start it')
    .example('guest create web0 --memory 4G --disk 20G --image debian.qcow2 --ssh-key ~/.ssh/id_ed25519.pub')
    .argument('<name>', 'name of the new guest and its disk', newName)
    .argument('[extra...]', 'further options for virt-install, after --')
    .requiredOption('--memory <size>', 'memory of the guest, such as 4G', size)
    .option('--disk <size>', 'size of a new disk, such as 20G; repeatable', each(size))
    .option('--image <file>', 'disk image to copy to the first disk, in any format that qemu-img reads', file)
    .option('--cdrom <file>', 'ISO image of an installer or of drivers; repeatable', each(file))
    .option('--pxe', 'boot from the network while the disk is empty')
    .option('--location <url>', 'installation tree of a Linux distribution, as for virt-install')
    .conflicts('image', 'pxe')
    .option('--extra-args <text>', 'kernel parameters for the installer of --location')
    .option(
      '--no-image-check',
      'accept an image or cloud-init file that is not recognized or appears damaged',
    )
    .option('--use-disk <name>', 'use an existing disk and its data; repeatable', repeated)
    .conflicts('disk', 'image', 'pool', 'link')
    .option(
      '--ssh-key <file>',
      "public key for the image's default user, passed to cloud-init; repeatable",
      each(file),
    )
    .conflicts('metaData')
    .option('--user-data <file>', 'cloud-init user data', file)
    .option(
      '--meta-data <file>',
      'cloud-init metadata (default: the name of the guest as its host name)',
      file,
    )
    .option('--network-config <file>', 'cloud-init network configuration', file)
    .option('--vcpus <count>', 'number of virtual CPUs (default: 2)')
    .option('--cpu <model>', 'CPU model, as for virt-install (default: the best that all nodes support)')
    .option(
      '--network <options>',
      "network interface, as for virt-install; repeatable (default: the nodes' bridge)",
      repeated,
    )
    .option('--osinfo <name>', 'operating system, as for virt-install (default: linux2022)')
    .choiceOption('--bus <name>', 'disk bus (default: virtio, or sata if --osinfo lacks that driver)', [
      'virtio',
      'sata',
    ])
    .choiceOption('--firmware <type>', 'firmware (default: uefi if the image or --osinfo requires it)', [
      'bios',
      'uefi',
    ]);
  withPlacement(create)
    .option('--alive <check>', 'liveness check: agent, tcp:ADDRESS:PORT or ping:ADDRESS')
    .option('--set <name=value...>', 'set attributes in cluster.xml, such as priority=10')
    .option(...IF_NEEDED)
    .option('--force', 'create the guest even if a node lacks the memory or fails another check')
    .handle(async (name, extra, options, command) => {
      const request = guestRequest(options, extra);
      const { planGuestCreate } = await import('#src/admin/storage/guest-create.ts');
      return runPlanned(command, (cluster) => planGuestCreate(cluster, name, request), 'change-degraded');
    });

  planned(guest, 'cdrom <name>', 'insert or eject a CD, even while the guest is running')
    .example('guest cdrom web0 rescue.iso')
    .argument('[file]', 'ISO image, which is copied to each node', file)
    .option('--eject', "eject the CD, and delete Picket's copies of its image")
    .option('--drive <target>', 'CD drive, such as sdb (default: the first empty one, or the only one)')
    .option('--force', 'change the CD even if the guest has locked the drive')
    .option('--no-image-check', 'accept an image that is not recognized or appears incomplete')
    .handle(async (name, image, options, command) => {
      if ((image === undefined) !== (options.eject === true))
        throw new CliError('specify either an ISO image or --eject', 2);
      const { planGuestCdrom } = await import('#src/admin/storage/guest-cdrom.ts');
      return runPlanned(command, (cluster) => planGuestCdrom(cluster, name, image, options));
    });

  planned(guest, 'remove <name>', 'shut down and undefine a guest, and keep its disks')
    .example('guest remove web0 --delete-disk web0')
    .option('--delete-disk <name>', 'also delete this disk of the guest; repeatable', repeated)
    .option(...IF_NEEDED)
    .handle(async (name, options, command) => {
      const { planGuestRemove } = await import('#src/admin/storage/guest-remove.ts');
      return runPlanned(command, (cluster) =>
        planGuestRemove(cluster, name, options.deleteDisk ?? [], options),
      );
    });
}
