/** The commands that report the state of a host. All of them are read-only. */

export interface ToolFile {
  readonly name: string;
  readonly what: string;
  readonly commands: readonly (readonly [program: string, ...args: string[]])[];
}

const UNITS = ['picket*', 'libvirt*', 'virt*', 'drbd*', 'dlm*', 'lvm*', 'multipath*', 'iscsi*'];

export const TOOLS: readonly ToolFile[] = [
  {
    name: 'versions.txt',
    what: 'versions of Picket, kernel, distribution, DRBD, LVM, libvirt',
    commands: [
      ['uname', '-a'],
      ['cat', '/etc/os-release'],
      ['drbdadm', '--version'],
      ['lvm', 'version'],
      ['virsh', 'version'],
      ['systemctl', '--version'],
    ],
  },
  {
    name: 'host.txt',
    what: 'boots, load, memory, disks, processes that hang in the kernel',
    commands: [
      ['uptime'],
      ['last', '-x', '-F', '-n', '40', 'reboot', 'shutdown'],
      ['free', '-m'],
      ['df', '-hPl'],
      ['df', '-iPl'],
      ['lsblk'],
      // Process arguments are omitted because they may contain passwords.
      ['ps', '-eo', 'pid,ppid,stat,etime,rss,wchan:32,comm'],
    ],
  },
  {
    name: 'clock.txt',
    what: "the host's clock and time synchronization",
    commands: [
      ['date', '--iso-8601=ns'],
      ['timedatectl'],
      ['chronyc', '-n', 'tracking'],
      ['chronyc', '-n', 'sources'],
    ],
  },
  {
    name: 'network.txt',
    what: 'interfaces, addresses, routes, neighbors',
    commands: [
      ['ip', '-s', 'link'],
      ['ip', 'address'],
      ['ip', 'route'],
      ['ip', '-6', 'route'],
      ['ip', 'neighbour'],
      ['bridge', 'link'],
    ],
  },
  {
    name: 'units.txt',
    what: 'the units of Picket, libvirt and storage, and all failed units',
    commands: [
      ['systemctl', '--no-pager', '--failed'],
      ['systemctl', '--no-pager', '--all', 'list-units', ...UNITS],
      ['systemctl', '--no-pager', '--full', '--lines=0', 'status', 'picket*'],
    ],
  },
  {
    name: 'drbd.txt',
    what: 'DRBD: roles, disks, connections, and its configuration',
    commands: [
      ['drbdadm', 'status'],
      ['drbdsetup', 'status', '--verbose', '--statistics'],
      ['drbdadm', 'dump'],
    ],
  },
  {
    name: 'storage.txt',
    what: 'volume groups, logical volumes, paths, lockspaces',
    commands: [
      ['pvs'],
      ['vgs'],
      ['lvs', '-a', '-o', '+devices'],
      ['multipath', '-ll'],
      ['dlm_tool', 'status'],
      ['dlm_tool', 'ls'],
    ],
  },
  {
    name: 'guests.txt',
    what: 'libvirt guests, networks and pools',
    commands: [
      ['virsh', 'list', '--all'],
      ['virsh', 'nodeinfo'],
      ['virsh', 'net-list', '--all'],
      ['virsh', 'pool-list', '--all'],
    ],
  },
  {
    name: 'guests-qemu.txt',
    what: 'last lines that QEMU wrote for each guest',
    commands: [
      ['find', '/var/log/libvirt/qemu', '-name', '*.log', '-exec', 'tail', '-v', '-n', '40', '{}', '+'],
    ],
  },
];

export interface Journal {
  readonly name: string;
  readonly what: string;
  readonly matches: readonly string[];
}

const unit = (...names: readonly string[]): readonly string[] => names.flatMap((name) => ['-u', name]);

export const JOURNALS: readonly Journal[] = [
  { name: 'journal/picket.log', what: 'journal of picketd', matches: unit('picket*') },
  { name: 'journal/libvirt.log', what: 'journal of libvirt', matches: unit('libvirt*', 'virt*') },
  {
    name: 'journal/storage.log',
    what: 'journal of DRBD, lock manager, LVM, multipath, iSCSI',
    matches: unit('drbd*', 'dlm*', 'lvm*', 'multipath*', 'iscsi*'),
  },
  {
    name: 'journal/drbd-handlers.log',
    what: 'calls of the DRBD fence-peer handler, and their results',
    matches: ['-t', 'picket-drbd-fence-peer'],
  },
  // `-k` would show only the current boot.
  {
    name: 'journal/kernel.log',
    what: 'journal of the kernel, over all boots',
    matches: ['_TRANSPORT=kernel'],
  },
];
