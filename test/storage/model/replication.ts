/** Models the DRBD 8.4 kernel module: the handshake, the resync and the online verification. */
import { usableSize, volumeAt } from './lvm.ts';
import { refuse } from './program.ts';
import { type Host, hostsWith, type Metadata, type Resource, type Volume, type World } from './state.ts';

const BYTES_PER_MS = (64 << 20) / 1_000;

export interface Replica {
  readonly host: Host;
  readonly resource: Resource;
  readonly volume: Volume;
  readonly metadata: Metadata;
}

export function replicaOf(world: World, host: Host, name: string): Replica {
  const resource = host.resources.get(name) ?? refuse(`${name}: Unknown resource`);
  const volume = volumeAt(world, host, resource.backing);
  return { host, resource, volume, metadata: volume.metadata ?? refuse('No valid meta data found') };
}

export function connectedReplicas(world: World, name: string): readonly Replica[] {
  const both = hostsWith(world, world.hosts[0], name).map((host) => replicaOf(world, host, name));
  return both.every(({ resource }) => resource.network === 'Connected') ? both : refuse('Need a connection');
}

/** Moves the metadata to the end of each volume, and applies the new size. A resync of added space takes no time here. */
export function resize(both: readonly Replica[], isAssumedClean = false): void {
  const size = Math.min(
    ...both.flatMap(({ volume, resource }) => [usableSize(volume), resource.limit ?? Infinity]),
  );
  for (const { metadata, volume } of both) {
    const previous = {
      start: usableSize({ size: metadata.end }),
      end: Math.min(metadata.end, usableSize(volume)),
    };
    if (previous.start < previous.end)
      volume.stale = [...(volume.stale ?? []), { ...previous, kind: 'previous metadata' }];
    if (!isAssumedClean && size > metadata.size)
      volume.stale = (volume.stale ?? [])
        .map((one) => (one.kind === 'previous metadata' ? { ...one, start: Math.max(one.start, size) } : one))
        .filter(({ start, end }) => start < end);
    if (size < metadata.size) volume.content = 'truncated';
    Object.assign(metadata, { size, end: volume.size });
  }
}

export function replicate(world: World, elapsed = 0): void {
  for (const name of new Set(world.hosts.flatMap(({ resources }) => [...resources.keys()]))) {
    const all = world.hosts
      .filter(({ resources }) => (resources.get(name)?.network ?? 'StandAlone') !== 'StandAlone')
      .map((host) => replicaOf(world, host, name));
    const [a, b] = all.filter(({ host }) => hostsWith(world, world.hosts[0], name).includes(host));
    for (const one of all) if (one !== a && one !== b) one.resource.network = 'Connecting';
    if (a === undefined || b === undefined || !canConnect(world, a.resource, b.resource)) {
      for (const one of [a, b])
        if (one) Object.assign(one.resource, { network: 'Connecting', verified: undefined });
    } else if (a.resource.network !== 'Connected') handshake(a, b);
    else if (elapsed > 0) {
      advance(a, b, elapsed * BYTES_PER_MS);
      advance(b, a, elapsed * BYTES_PER_MS);
    }
  }
}

function canConnect({ isLinkUp, blocked, unplugged }: World, a: Resource, b: Resource): boolean {
  const isBlocked = [blocked, unplugged].some(
    (prefix) => prefix && a.addresses.some((address) => address.startsWith(prefix)),
  );
  return isLinkUp && !isBlocked && String(a.addresses) === String(b.addresses) && a.secret === b.secret;
}

function handshake(a: Replica, b: Replica): void {
  const isAhead = (
    {
      metadata: {
        generations: [current],
      },
    }: Replica,
    peer: Replica,
  ): boolean => current !== undefined && !peer.metadata.generations.includes(current);
  const ahead = [a, b].filter((one) => isAhead(one, one === a ? b : a));
  const sources = ahead.length === 2 ? ahead.filter(({ resource }) => !resource.discards) : ahead;
  const isSplit = ahead.length === 2 && sources.length !== 1;
  for (const { resource } of [a, b])
    Object.assign(resource, { network: isSplit ? 'StandAlone' : 'Connected', discards: false });
  if (isSplit) return;
  resize([a, b]);
  if (sources.length === 0) {
    const disks = [a, b].map(({ metadata }) => metadata.disk);
    if (disks.includes('Outdated') && disks.includes('UpToDate'))
      for (const { metadata } of [a, b]) metadata.disk = 'UpToDate';
    return;
  }
  const { metadata, volume } = sources[0] === a ? b : a;
  Object.assign(metadata, {
    disk: 'Inconsistent',
    generations: [],
    outOfSync: metadata.outOfSync || metadata.size,
  });
  volume.content = 'partly resynced';
}

function advance({ host, resource, volume, metadata }: Replica, peer: Replica, bytes: number): void {
  if (metadata.disk === 'Inconsistent' && peer.metadata.disk === 'UpToDate') {
    metadata.outOfSync -= Math.round(bytes);
    if (metadata.outOfSync > 0) return;
    peer.metadata.outOfSync = 0;
    Object.assign(metadata, structuredClone(peer.metadata));
    volume.content = peer.volume.content;
    volume.stale = [];
  }
  if (resource.verified === undefined) return;
  resource.verified += (100 * bytes) / metadata.size;
  if (resource.verified < 100) return;
  resource.verified = undefined;
  const log = (text: string): number =>
    host.kernelLog.push(`[${host.kernelLog.length}.0] block drbd${resource.minor}: ${text}`);
  if (volume.content !== peer.volume.content) {
    metadata.outOfSync = 8192;
    log('Out of sync: start=2048, size=16 (sectors)');
  }
  log('Online verify  done (total 32 sec; paused 0 sec; 65536 K/sec)');
}

/** The content of a file in /proc or /sys. */
export function kernelFile(world: World, host: Host, path: string): string | undefined {
  if (path === '/proc/sys/kernel/hostname') return `${host.name}\n`;
  if (path === '/sys/class/net/eno2/speed') return `${world.linkSpeed ?? -1}\n`;
  const replicas = [...host.resources.keys()].map((name) => replicaOf(world, host, name));
  const device = replicas.find(({ resource }) => path === `/sys/block/drbd${resource.minor}/size`);
  if (path !== '/proc/drbd') return device && `${device.metadata.size / 512}\n`;
  const blocks = replicas.map(({ resource: { minor, network, verified }, metadata }) => {
    const [state, progress] =
      verified === undefined ? [network, ''] : ['VerifyS', `\tverified: ${verified.toFixed(1)}%\n`];
    return ` ${minor}: cs:${state}\n    ns:0 oos:${metadata.outOfSync / 1024}\n${progress}`;
  });
  return `version: ${world.drbdVersion === 9 ? '9.2.14' : '8.4.11'} (api:1/proto:86-101)\n${blocks.join('')}`;
}
