/** Models the programs for files, block devices, systemd units and SSH keys. */
import { normalize } from 'node:path';
import { crc32 } from 'node:zlib';
import { usableSize, volumeAt } from './lvm.ts';
import { type Call, type Programs, refuse } from './program.ts';
import { replicaOf } from './replication.ts';
import { filesFor, GIB, type Host, hostsWith, type Medium, peerOf, putFile, type World } from './state.ts';

/** Opens a file or device. `media` are the copies that a write reaches. */
export function openDisk(
  world: World,
  host: Host,
  path: string,
): { readonly size: number; readonly media: readonly Medium[] } {
  const [name] = [...host.resources].find(([, { minor }]) => path === `/dev/drbd${minor}`) ?? [];
  if (name === undefined) {
    const medium = filesFor(world, host, path).get(path) ?? volumeAt(world, host, path);
    return { size: medium.size, media: [medium] };
  }
  const { resource, metadata } = replicaOf(world, host, name);
  if (resource.role !== 'Primary') refuse(`${path}: Wrong medium type`);
  const hosts = resource.network === 'Connected' ? hostsWith(world, host, name) : [host];
  return { size: metadata.size, media: hosts.map((one) => replicaOf(world, one, name).volume) };
}

const below = ({ world, host }: Call, root: string) =>
  [...filesFor(world, host, root)].filter(([path]) => `${path}/`.startsWith(`${root}/`));
const isMounted = ({ world, host, last }: Call): boolean => filesFor(world, host, last) === world.sharedFiles;

export function fileAt({ world, host }: Call, path: string): Medium & { mode: number } {
  return filesFor(world, host, path).get(path) ?? refuse(`${path}: No such file or directory`);
}

export const SYSTEM_QUERIES: Programs = {
  ...Object.fromEntries(
    [
      'sync',
      'blockdev --flushbufs',
      'mkdir',
      'chown',
      'udevadm',
      'lvmlockd --version',
      'mkfs.gfs2 -V',
      'xorrisofs -version',
    ].map((name) => [name, () => '']),
  ),
  uname: () => 'x86_64\n',
  ip: () => 'virbr0 DOWN\nbr0 UP\n',
  'ip address'({ world, host }) {
    const id = world.hosts.indexOf(host) + 1;
    return JSON.stringify([
      { ifname: 'virbr0', flags: [], linkinfo: { info_kind: 'bridge' }, addr_info: [] },
      { ifname: 'eno1', flags: [], master: 'br0', addr_info: [] },
      { ifname: 'eno2', flags: [], addr_info: [{ local: `198.51.100.${id}`, prefixlen: 24 }] },
      {
        ifname: 'br0',
        flags: [],
        linkinfo: { info_kind: 'bridge' },
        addr_info: [{ local: `192.0.2.${id}`, prefixlen: 24 }],
      },
    ]);
  },
  'ip route': ({ has }) => (has('get') ? '[{"dev":"eno2"}]' : '[{"dst":"default","dev":"br0"}]'),
  ping: ({ world, value, last }) =>
    (Number(value('-s')) <= (world.longestPing ?? Infinity) && last !== world.unplugged) ||
    refuse('100% packet loss'),
  cksum: (call) => `${crc32(fileAt(call, call.last).content)} 0 ${call.last}\n`,
  stat: (call) =>
    call.operands
      .map((path) => (path.startsWith('/dev/') ? 'fd 0 1' : `0 0 1 ${crc32(fileAt(call, path).content)}`))
      .join('\n'),
  date: () => '2026-02-01T00:00:00Z\n',
  dmesg: ({ host }) => host.kernelLog.join('\n'),
  ss: ({ host }) => host.ports.map((port) => `LISTEN 0 128 0.0.0.0:${port} 0.0.0.0:*\n`).join(''),
  realpath: ({ operands }) => `${operands.map(normalize).join('\0')}\0`,
  test: (call) =>
    (!call.has('-L') &&
      ((call.last === '/images' && isMounted(call)) || below(call, call.last).length > 0)) ||
    refuse(''),
  // The script that identifies disks. The model has no links.
  'sh -c': ({ args }) => args.slice(2).join('\n'),
  cmp: (call) => fileAt(call, call.last).content === 'zeros' || refuse('differ'),
  find: (call) =>
    below(call, call.last)
      .map(([path, { size, mode }]) => `${size} ${mode.toString(8)} ${path}\0`)
      .join(''),
  'ls /sys/block': ({ host }) => [...host.resources.values()].map(({ minor }) => `drbd${minor}\n`).join(''),
  cat({ world, host, operands: [path = ''] }) {
    return (
      filesFor(world, host, path).get(path)?.content ?? refuse(`cat: ${path}: No such file or directory`)
    );
  },
  ls: (call) =>
    below(call, call.last)
      .map(([path]) => `${path.slice(call.last.length + 1)}\n`)
      .join(''),
  'stat -fc': (call) => `${below(call, call.last).reduce((free, [, { size }]) => free - size, 50 * GIB)} 1\n`,
  'findmnt -nro': (call) => (isMounted(call) ? 'gfs2\n' : 'ext4\n'),
  lsblk: ({ world, host, last }) =>
    JSON.stringify({
      blockdevices: [
        {
          name: last,
          mountpoint: null,
          ...(host.devices.get(last) ?? world.sharedFiles.get(last) ?? refuse('not a block device')),
        },
      ],
    }),
  'wipefs --no-act': ({ host, last }) => host.devices.get(last)?.content,
  'blockdev --getsize64': ({ world, host, last }) => String(openDisk(world, host, last).size),
  'blockdev --getss'({ host, last }) {
    const path = host.groups.get(last.split('/')[2] ?? '')?.device ?? last;
    return String((host.devices.get(path) ?? refuse(`cannot open ${last}`)).sectorSize ?? 512);
  },
  'systemctl is-enabled': ({ host, last }) => (host.enabledUnits.includes(last) ? 'enabled\n' : refuse('')),
  'ssh-keygen -y': (call) => fileAt(call, call.value('-f')).content,
  'ssh-keygen -F': (call) =>
    fileAt(call, '/root/.ssh/known_hosts').content.includes(`${call.last} `) ? '' : refuse(''),
  'ssh-keyscan': ({ host, operands }) =>
    (host.files.has('/etc/ssh/sshd_config.d/port.conf') ? refuse('Connection refused') : operands)
      .filter((one) => one.includes('.'))
      .map((ip) => `${ip} host-key\n`)
      .join(''),
  ssh(call) {
    if (call.operands.at(-2) === call.world.unplugged) refuse('No route to host');
    const authorized = fileAt({ ...call, host: peerOf(call.world, call.host) }, '/root/.ssh/authorized_keys');
    if (!fileAt(call, '/root/.ssh/known_hosts').content.includes(`${call.operands.at(-2)} `))
      refuse('Host key verification failed');
    if (!authorized.content.includes(fileAt(call, '/root/.ssh/id_ed25519').content))
      refuse('Permission denied');
  },
};

export const SYSTEM_CHANGES: Programs = {
  dd({ world, host, value }) {
    const { metadata } = volumeAt(world, host, value('if'));
    const block = Buffer.alloc(4096);
    if (metadata?.end === (Number(value('skip')) + 1) * 4096) {
      block.writeUInt32BE(world.drbdVersion === 9 ? 0x8374026d : 0x8374026c, 60);
      block.writeUInt32BE((metadata.end - usableSize({ size: metadata.end })) / 512, 64);
    }
    putFile(host.files, value('of'), block.toString('latin1'));
  },
  'ssh-keygen': ({ host, value }) => putFile(host.files, value('-f'), `key of ${host.name}`, 0o600),
  xorrisofs: (call) =>
    putFile(
      call.host.files,
      call.value('-o'),
      below(call, call.last)
        .map(([, { content }]) => content)
        .sort()
        .join(''),
    ),
  'systemctl enable'({ host, last }) {
    if (host.lacksSystemd) refuse('System has not been booted with systemd as init system');
    if (!host.enabledUnits.includes(last)) host.enabledUnits.push(last);
  },
  'systemctl disable'({ host, last }) {
    host.enabledUnits = host.enabledUnits.filter((unit) => unit !== last);
  },
  rm(call) {
    for (const [path] of call.operands.flatMap((root) => below(call, root)))
      filesFor(call.world, call.host, path).delete(path);
  },
  mv(call) {
    const [from = '', to = ''] = call.operands;
    filesFor(call.world, call.host, to).set(to, fileAt(call, from)).delete(from);
  },
  truncate: (call) =>
    Object.assign(fileAt(call, call.last), { size: Number(call.value('--size')), content: 'zeros' }),
  fallocate(call) {
    const file = fileAt(call, call.last);
    if (!call.has('--keep-size'))
      file.size = Math.max(file.size, Number(call.value('--offset')) + Number(call.value('--length')));
    file.content ||= 'zeros';
  },
  'mkfs.gfs2'({ world, host, last }) {
    for (const medium of openDisk(world, host, last).media) medium.content = 'gfs2';
    world.sharedFiles.clear();
  },
};
