/** Models drbdadm and drbdsetup for resource files in the format that Picket writes. */
import { crc32 } from 'node:zlib';
import { FIRST_GENERATION, usableSize, volumeAt } from './lvm.ts';
import { type Programs, refuse } from './program.ts';
import { connectedReplicas, replicaOf, resize } from './replication.ts';
import { type Host, hostsWith, isOpen, type World } from './state.ts';

function parseResource(text: string) {
  const field = (pattern: RegExp): string => pattern.exec(text)?.[1] ?? refuse('Parse error');
  return {
    text,
    name: field(/^resource "?([\w.-]+)/m),
    minor: Number(field(/minor (\d+)/)),
    backing: field(/\sdisk "?(\/[^";]+)/),
    port: field(/:(\d+);/),
    addresses: [...text.matchAll(/^[^#\n]*address\s+(?:ipv4 )?([\d.]+:\d+)/gm)].map(
      ([, address = '']) => address,
    ),
    secret: /shared-secret "(\w+)"/.exec(text)?.[1],
  };
}

/** The node ID of each address. Like drbdadm, this derives missing IDs from the addresses. */
function nodeIds({ text, addresses }: ReturnType<typeof parseResource>): ReadonlyMap<string, number> {
  const explicit = text.match(/(?<=node-id )\d+/g)?.map(Number);
  const hashes = addresses.map((address) => crc32(address.replace(/:.*/, '')));
  return new Map(
    addresses.map((address, index) => [
      address,
      explicit?.[index] ?? Number(hashes[index] !== Math.max(...hashes)),
    ]),
  );
}

const definitionsOf = ({ files }: Host) =>
  [...files]
    .filter(([path]) => /^\/etc\/drbd\.d\/.*\.res$/.test(path))
    .map(([, { content }]) => parseResource(content));
const definitionOf = (host: Host, target: string) =>
  definitionsOf(host).find(({ name, minor }) => [name, `minor-${minor}`].includes(target)) ??
  refuse(`'${target}' not defined in your config`);

export function adjust(world: World, host: Host, name: string): void {
  const { minor, backing, addresses, secret } = definitionOf(host, name);
  if (volumeAt(world, host, backing).metadata === undefined) refuse('No valid meta data found');
  if ([...host.resources].some(([other, one]) => other !== name && one.minor === minor))
    refuse('Minor is in use');
  const resource = host.resources.get(name) ?? {
    minor,
    backing,
    role: 'Secondary',
    network: 'StandAlone',
    discards: false,
    addresses,
    secret,
  };
  if (resource.network === 'Connected' && String(resource.addresses) !== String(addresses))
    disconnect(world, host, name);
  if (resource.network === 'StandAlone') resource.network = 'Connecting';
  host.resources.set(name, Object.assign(resource, { addresses, secret, lacksPeer: false }));
}

/** With a fencing policy, an orderly disconnect outdates the peer of a Primary, and calls no handler. */
function disconnect(world: World, host: Host, name: string): void {
  const both = connectedReplicas(world, name);
  const primaries = both.filter(({ resource }) => resource.role === 'Primary');
  if (primaries.length > 1 || primaries.some(({ metadata }) => metadata.disk !== 'UpToDate'))
    refuse('Need access to UpToDate data');
  for (const { host: one, resource, metadata } of both) {
    resource.network = one === host ? 'StandAlone' : 'Connecting';
    if (primaries.length > 0 && resource.role !== 'Primary' && metadata.disk === 'UpToDate')
      metadata.disk = 'Outdated';
  }
}

export function promote(world: World, host: Host, name: string): void {
  const { resource, metadata } = replicaOf(world, host, name);
  if (metadata.disk !== 'UpToDate') refuse('Need access to UpToDate data');
  resource.role = 'Primary';
}

export function demote(world: World, host: Host, name: string): void {
  const { resource } = replicaOf(world, host, name);
  const path = `/dev/drbd${resource.minor}`;
  const holdsVolumes =
    world.sharedGroup?.device === path &&
    [...world.sharedGroup.volumes.values()].some(({ activeOn }) => activeOn.includes(host.name));
  if (holdsVolumes || isOpen(host, path)) refuse('Device is held open by someone');
  resource.role = 'Secondary';
}

function status(world: World, host: Host, name: string): string {
  const { resource, metadata } = replicaOf(world, host, name);
  const local = `${name} role:${resource.role} suspended:no\n  volume:0 disk:${metadata.disk}\n`;
  const withPeer = (connection: string, role: string, replication: string, disk: string): string =>
    `${local}  peer ${world.drbdVersion === 9 ? 'node-id:1 ' : ''}connection:${connection} role:${role}\n    volume:0 replication:${replication} peer-disk:${disk}\n`;
  if (resource.network === 'StandAlone' && (world.drbdVersion !== 9 || resource.lacksPeer)) return local;
  if (resource.network !== 'Connected') return withPeer(resource.network, 'Unknown', 'Off', 'DUnknown');
  const peer = replicaOf(world, hostsWith(world, host, name).find((one) => one !== host) ?? host, name);
  const direction = metadata.disk === 'UpToDate' ? 'SyncSource' : 'SyncTarget';
  const replication = metadata.disk === peer.metadata.disk ? 'Established' : direction;
  return withPeer('Connected', peer.resource.role, replication, peer.metadata.disk);
}

export const DRBD_QUERIES: Programs = {
  'drbdsetup status': ({ world, host, has }) =>
    has('--verbose')
      ? [...host.resources.keys()].map((name) => status(world, host, name)).join('\n')
      : refuse('only the verbose status is modeled'),
  'drbdsetup show'({ host, last }) {
    const { network = 'StandAlone', addresses = [] } = host.resources.get(last) ?? {};
    const lines = network === 'StandAlone' ? [] : addresses.map((one) => `address ipv4 ${one};\n`);
    return `${definitionOf(host, last).text.replaceAll(/address[^;]*;/g, '')}${lines.join('')}`;
  },
  'drbdadm dump-xml'({ host }) {
    const resources = definitionsOf(host).map(({ name, minor, backing, port, text }) => {
      const hosts = [...text.matchAll(/on "?(\w+)"? \{ address ([\d.]+)/g)].map(
        ([, node, ip]) =>
          `<host name="${node}"><volume vnr="0"><device minor="${minor}"/><disk>${backing}</disk></volume><address port="${port}">${ip}</address></host>`,
      );
      const size = /\ssize \w+;/.test(text)
        ? '<section name="disk"><option name="size" value="1"/></section>'
        : '';
      return `<resource name="${name}">${hosts.join('')}${size}</resource>`;
    });
    return `<config>${resources.join('') || refuse('no resources defined!')}</config>`;
  },
  'drbdadm dump': ({ host, last }) =>
    [...nodeIds(definitionOf(host, last))]
      .map(([address, id]) => `on h {\n node-id ${id};\n address ipv4 ${address};\n}\n`)
      .join(''),
  'drbdadm sh-nop'({ host, value }) {
    const draft = parseResource(host.files.get(value('--config-to-test'))?.content ?? '');
    for (const key of ['name', 'minor', 'port'] as const)
      if (definitionsOf(host).some((one) => one[key] === draft[key])) refuse(`conflicting use of ${key}`);
  },
  'drbdadm get-gi'({ world, host, last }) {
    if (host.resources.get(last)?.lacksPeer) refuse('Unknown connection');
    const { generations } =
      volumeAt(world, host, definitionOf(host, last).backing).metadata ?? refuse('No valid meta data found');
    const ids = [2, 0, 0, 0].map((initial, index) =>
      ((generations[index] ?? initial) * 2).toString(16).padStart(16, '0'),
    );
    return `${ids.join(':').toUpperCase()}:1:1:0:0:0:0:0\n`;
  },
};

export const DRBD_CHANGES: Programs = {
  'drbdadm adjust': ({ world, host, last }) => adjust(world, host, last),
  'drbdadm primary'({ world, host, last, has }) {
    const { metadata } = replicaOf(world, host, last);
    if (has('--force') && metadata.disk !== 'UpToDate') {
      Object.assign(metadata, { disk: 'UpToDate', generations: [FIRST_GENERATION + 1] });
      world.unrecorded = [...(world.unrecorded ?? []), last];
    }
    promote(world, host, last);
  },
  'drbdadm secondary': ({ world, host, last }) => demote(world, host, last),
  'drbdsetup check-resize': ({ host, last }) => definitionOf(host, `minor-${last}`),
  'drbdsetup resize'({ world, host, last, has, value }) {
    const both = connectedReplicas(world, definitionOf(host, `minor-${last}`).name);
    if (both.every(({ resource }) => resource.role !== 'Primary')) refuse('Need one Primary node to resize');
    const limit = Number.parseInt(value('--size'), 10) * 512 || undefined;
    if (world.drbdVersion === 9 && limit === both[0]?.metadata.size) return;
    for (const { resource } of both) resource.limit = limit;
    resize(both, has('--assume-clean'));
  },
  'drbdsetup verify'({ world, host, last }) {
    replicaOf(world, host, definitionOf(host, `minor-${last}`).name).resource.verified = 0;
  },
  'drbdadm disconnect'({ world, host, last }) {
    const { resource } = replicaOf(world, host, last);
    if (resource.network === 'StandAlone') refuse('unknown connection');
    Object.assign(resource, {
      network: 'StandAlone',
      discards: resource.discards && world.drbdVersion === 9,
    });
  },
  'drbdadm del-peer'({ world, host, last }) {
    if (world.drbdVersion !== 9) refuse("Unknown command 'del-peer'");
    Object.assign(replicaOf(world, host, last).resource, {
      network: 'StandAlone',
      discards: false,
      lacksPeer: true,
    });
  },
  'drbdadm connect'({ world, host, last, has }) {
    const { resource } = replicaOf(world, host, last);
    if (resource.network !== 'StandAlone') refuse('Device has a net-config (use disconnect first)');
    Object.assign(resource, {
      network: 'Connecting',
      discards: resource.discards || has('--discard-my-data'),
    });
  },
  'drbdadm create-md'({ world, host, last }) {
    const { backing } = definitionOf(host, last);
    if (isOpen(host, backing)) refuse('Device is configured!');
    const volume = volumeAt(world, host, backing);
    volume.metadata = {
      size: usableSize(volume),
      end: volume.size,
      generations: [],
      disk: 'Inconsistent',
      outOfSync: 0,
    };
  },
  'drbdsetup new-current-uuid'({ world, host, last }) {
    for (const { metadata } of connectedReplicas(world, definitionOf(host, `minor-${last}`).name))
      Object.assign(metadata, { disk: 'UpToDate', generations: [FIRST_GENERATION] });
  },
  'drbdsetup down'({ world, host, last }) {
    if (host.resources.has(last)) demote(world, host, last);
    host.resources.delete(last);
  },
};
