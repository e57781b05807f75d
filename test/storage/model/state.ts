/** The state of the modeled hosts. It is plain data, so tests can clone and compare it. */
export const GIB: number = 2 ** 30;

/** A label stands for the data of a volume or image. */
export interface Medium {
  size: number;
  content: string;
}

export interface Volume extends Medium {
  tags: string[];
  activeOn: string[];
  origin?: string;
  metadata?: Metadata | undefined;
  /** The ranges that a growth must not expose. */
  stale?: Stale[];
}

export interface Stale {
  start: number;
  end: number;
  kind: 'deleted data' | 'previous metadata';
}

export interface Metadata {
  size: number;
  /** The offset at which the metadata ends. */
  end: number;
  /** The current generation comes first. The list is empty until the copy has data. */
  generations: number[];
  disk: 'UpToDate' | 'Outdated' | 'Inconsistent';
  outOfSync: number;
}

export interface Group {
  device: string;
  size: number;
  tags: string[];
  volumes: Map<string, Volume>;
  /** The free extents that are known to contain zeros. */
  zeroed?: string | undefined;
}

export interface Resource {
  minor: number;
  backing: string;
  role: 'Primary' | 'Secondary';
  network: 'StandAlone' | 'Connecting' | 'Connected';
  discards: boolean;
  /** DRBD 9 after `del-peer`. */
  lacksPeer?: boolean;
  /** The settings of the last `connect`: the addresses of both hosts, and the shared secret. */
  addresses: string[];
  secret: string | undefined;
  verified?: number | undefined;
  /** The limit of `drbdsetup resize --size`. */
  limit?: number | undefined;
}

export interface Host {
  name: string;
  /** The content of a device is its signature. */
  devices: Map<
    string,
    Medium & {
      mountpoint?: string;
      children?: object[];
      sectorSize?: number;
      model?: string;
      serial?: string;
    }
  >;
  groups: Map<string, Group>;
  resources: Map<string, Resource>;
  files: Map<string, Medium & { mode: number }>;
  definitions: Map<string, string>;
  /** The definitions of the running guests, once they have been changed or may differ from `definitions`. */
  live: Map<string, string>;
  /** The disk size that each running guest sees. */
  running: Map<string, number>;
  /** The guests that have a managed save, snapshots or checkpoints. */
  suspended?: string[];
  snapshots?: string[];
  checkpoints?: string[];
  /** Devices that are open in a program other than a guest. */
  open: string[];
  enabledUnits: string[];
  lacksSystemd?: boolean;
  ports: number[];
  kernelLog: string[];
  hypervisor: { type: string; machine: string; features: string[] };
}

export interface World {
  hosts: [Host, Host, ...Host[]];
  sharedGroup?: Group | undefined;
  sharedFiles: Host['files'];
  clusterXml: string;
  disabled: string[];
  owners: Map<string, string>;
  /** Whether all running services are migrating. */
  isMigrating?: boolean;
  /** The nodes whose data picketd does not consider current. */
  stale: string[];
  /** The node that is fenced or has left. Commands run on the other one. */
  away?: string | undefined;
  /** The resources that were created without a peer, and that picketd does not promote until it has a record of that. */
  unrecorded?: string[];
  isLinkUp: boolean;
  /** The network in which a firewall blocks DRBD, such as `192.0.2.`. */
  blocked?: string;
  /** The address whose cable is not connected. */
  unplugged?: string;
  /** The largest ping that passes between the hosts. */
  longestPing?: number;
  /** The speed that the network cards report, in Mbit/s. */
  linkSpeed?: number;
  /** The layout of the volume `web`, if it is not linear. */
  segmentType?: 'raid1' | 'thin';
  skipsZeroing?: boolean;
  drbdVersion?: 9;
}

export function bareHost(name: string): Host {
  return {
    name,
    devices: new Map([['/dev/sdb', { size: 100 * GIB, content: '' }]]),
    groups: new Map(),
    resources: new Map(),
    files: new Map(),
    definitions: new Map(),
    live: new Map(),
    running: new Map(),
    open: [],
    enabledUnits: ['libvirt-guests.service'],
    ports: [22],
    kernelLog: [],
    hypervisor: { type: 'kvm', machine: 'pc-q35-10.0', features: ['aes'] },
  };
}

export function peerOf({ hosts }: World, host: Host): Host {
  return hosts[0] === host ? hosts[1] : hosts[0];
}

/** The hosts that have the resource up with the same addresses as this one, including itself. */
export function hostsWith({ hosts }: World, host: Host, name: string): readonly Host[] {
  const key = ({ resources }: Host): string => String(resources.get(name)?.addresses);
  return hosts.length === 2 ? hosts : hosts.filter((one) => key(one) === key(host));
}

export function putFile(files: Host['files'], path: string, content: string, mode = 0o644): void {
  files.set(path, { content, mode, size: content.length });
}

/** /nfs and the devices in /dev/san are always shared. */
export function filesFor(world: World, host: Host, path: string): Host['files'] {
  if (/^\/(nfs|dev\/san)\b/.test(path)) return world.sharedFiles;
  return path.startsWith('/images') && world.owners.has(`service:storage@${host.name}`)
    ? world.sharedFiles
    : host.files;
}

export function liveXmlOf({ running, live, definitions }: Host, guest: string): string | undefined {
  return running.has(guest) ? (live.get(guest) ?? definitions.get(guest)) : undefined;
}

export function diskPathOf(xml = ''): string {
  return /<source (?:dev|file)=["']([^"']+)/.exec(xml)?.[1] ?? '';
}

export function isOpen({ open, running, definitions, resources }: Host, path: string): boolean {
  return (
    open.includes(path) ||
    [...running.keys()].some((name) => diskPathOf(definitions.get(name)) === path) ||
    [...resources.values()].some(({ backing }) => backing === path)
  );
}
