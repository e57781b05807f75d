/**
 * Extracts a guest's host requirements from its domain XML (https://libvirt.org/formatdomain.html). Elements that do
 * not affect whether a host can run the guest are ignored.
 */
import { find, memoized, readTree, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { type HostPath, hostPathsOf } from './host-paths.ts';

export interface DomainDefinition {
  readonly name: string;
  readonly uuid: string;
  /** `kvm`, `qemu`, `xen` ... */
  readonly type: string;
  /** libvirt chooses the architecture, machine and emulator if they are undefined. */
  readonly arch: string | undefined;
  readonly machine: string | undefined;
  readonly emulator: string | undefined;
  /** The guest's memory, excluding hotplug and regardless of the current balloon size. */
  readonly memoryKiB: number;
  /** Whether the memory comes from the host's huge pages, which the host's free memory does not include. */
  readonly hugePages: boolean;
  readonly vcpus: number;
  readonly cpu: { readonly mode: string; readonly model: string; readonly xml: string };
  readonly disks: readonly DomainDisk[];
  readonly networks: readonly DomainNetwork[];
  /** Required files other than disks, such as the kernel and firmware. */
  readonly files: readonly { readonly what: string; readonly path: string }[];
  /** The devices, directories and sockets of the host that the guest uses. */
  readonly hostPaths: readonly HostPath[];
  /** Reasons why the guest is tied to a host and cannot migrate. */
  readonly tied: readonly string[];
  /** Its TPM: the directory or file with the state of an emulated one, or `host` for the host's own chip. */
  readonly tpm: string | undefined;
  /** The libvirt secrets that it requires, by UUID or usage name. */
  readonly secrets: readonly string[];
  /** The QEMU guest agent channel. Only a running guest can report `connected`. */
  readonly agent: 'none' | 'configured' | 'connected';
}

export interface DomainDisk {
  /** Name of the device in the guest: `vda`. */
  readonly target: string;
  /** `volume`: the source is POOL/VOLUME. `network`: it is PROTOCOL:NAME. */
  readonly kind: 'file' | 'block' | 'volume' | 'network' | 'none';
  readonly source: string;
  readonly device: string;
  readonly readonly: boolean;
  /** Whether the guest can start without the disk. */
  readonly optional: boolean;
}

export interface DomainNetwork {
  readonly kind: 'bridge' | 'network' | 'direct' | 'other';
  /** The bridge, network or interface of the host. */
  readonly source: string;
}

const KIB: Readonly<Record<string, number>> = {
  b: 1 / 1024,
  bytes: 1 / 1024,
  KB: 1000 / 1024,
  k: 1,
  KiB: 1,
  MB: 1e6 / 1024,
  M: 1024,
  MiB: 1024,
  GB: 1e9 / 1024,
  G: 1024 ** 2,
  GiB: 1024 ** 2,
  TB: 1e12 / 1024,
  T: 1024 ** 3,
  TiB: 1024 ** 3,
};

/** Returns undefined unless the text defines a named domain. Never throws. */
export const parseDomain: (xml: string) => DomainDefinition | undefined = memoized(readDefinition);

/** Empty unless the XML is that of an active guest. */
export const domainId: (xml: string) => string = memoized((xml) => readTree(xml)?.attributes['id'] ?? '');

function readDefinition(xml: string): DomainDefinition | undefined {
  const root = readTree(xml);
  if (root?.name !== 'domain' || textAt(root, 'name') === '') return undefined;
  const os = find(root, 'os', 'type')[0];
  return {
    name: textAt(root, 'name'),
    uuid: textAt(root, 'uuid').toLowerCase(),
    type: root.attributes['type'] ?? '',
    arch: os?.attributes['arch'],
    machine: os?.attributes['machine'],
    emulator: textAt(root, 'devices', 'emulator') || undefined,
    memoryKiB: memoryOf(find(root, 'memory')[0]),
    hugePages: find(root, 'memoryBacking', 'hugepages').length > 0,
    vcpus: Number.parseInt(textAt(root, 'vcpu'), 10) || 1,
    cpu: cpuOf(root),
    disks: find(root, 'devices', 'disk').map(diskOf),
    networks: find(root, 'devices', 'interface').map(networkOf),
    files: filesOf(root),
    hostPaths: hostPathsOf(root),
    tied: tiesOf(root),
    tpm: tpmOf(root),
    secrets: [...new Set(find(root, 'devices').flatMap(secretsOf))],
    agent: agentOf(root),
  };
}

/** In KiB. */
export function memoryOf(node: Pick<XmlNode, 'text' | 'attributes'> | undefined): number {
  return Math.max(0, Math.round(Number(node?.text) * (KIB[node?.attributes['unit'] ?? 'KiB'] ?? 1)) || 0);
}

function cpuOf(root: XmlNode): DomainDefinition['cpu'] {
  const node = find(root, 'cpu')[0];
  const text = node === undefined ? '' : renderTree(node);
  return { mode: node?.attributes['mode'] ?? '', model: textAt(node, 'model'), xml: text };
}

export function diskOf(node: XmlNode): DomainDisk {
  const source = find(node, 'source')[0];
  const kind = kindOf(node.attributes['type'] ?? '');
  return {
    target: find(node, 'target')[0]?.attributes['dev'] ?? '',
    kind: source === undefined ? 'none' : kind,
    source: source === undefined ? '' : sourceOf(source, kind),
    device: node.attributes['device'] ?? 'disk',
    readonly: find(node, 'readonly').length > 0,
    optional: ['optional', 'requisite'].includes(source?.attributes['startupPolicy'] ?? ''),
  };
}

export function isShareable(disk: XmlNode): boolean {
  return find(disk, 'shareable').length > 0;
}

function kindOf(type: string): DomainDisk['kind'] {
  return type === 'file' || type === 'block' || type === 'volume' ? type : 'network';
}

function sourceOf({ attributes }: XmlNode, kind: DomainDisk['kind']): string {
  const { file = '', dev = '', pool = '', volume = '', protocol = '', path = '', name = path } = attributes;
  return { file, block: dev, volume: `${pool}/${volume}`, network: `${protocol}:${name}`, none: '' }[kind];
}

function networkOf(node: XmlNode): DomainNetwork {
  const source = find(node, 'source')[0]?.attributes ?? {};
  const kind = node.attributes['type'];
  if (kind !== 'bridge' && kind !== 'network' && kind !== 'direct') return { kind: 'other', source: '' };
  return { kind, source: source[kind === 'direct' ? 'dev' : kind] ?? '' };
}

function filesOf(root: XmlNode): DomainDefinition['files'] {
  const named = ['kernel', 'initrd', 'loader', 'nvram', 'dtb'].map((what) => ({
    what,
    path: textAt(root, 'os', what),
  }));
  return named.filter(({ path }) => path.startsWith('/'));
}

function tiesOf(root: XmlNode): readonly string[] {
  const devices = find(root, 'devices', 'hostdev').map(
    ({ attributes }) => `a host ${attributes['type'] ?? ''} device is passed through to the guest`,
  );
  const directories = find(root, 'devices', 'filesystem').map(
    () => 'the guest shares a directory with its host',
  );
  const nics = find(root, 'devices', 'interface')
    .filter(({ attributes }) => attributes['type'] === 'hostdev')
    .map(() => 'a host network device is passed through to the guest');
  return [...devices, ...nics, ...directories];
}

function tpmOf(root: XmlNode): string | undefined {
  const [backend] = find(root, 'devices', 'tpm', 'backend');
  if (backend === undefined) return undefined;
  if (backend.attributes['type'] !== 'emulator') return 'host';
  const configured = find(backend, 'source')[0]?.attributes['path'];
  return configured ?? `/var/lib/libvirt/swtpm/${textAt(root, 'uuid').toLowerCase()}`;
}

function secretsOf({ name, attributes, children }: XmlNode): readonly string[] {
  const own = name === 'secret' ? (attributes['uuid'] ?? attributes['usage']) : undefined;
  const secret = name === 'encryption' ? attributes['secret'] : own;
  return [...(secret === undefined ? [] : [secret]), ...children.flatMap(secretsOf)];
}

function agentOf(root: XmlNode): DomainDefinition['agent'] {
  const target = find(root, 'devices', 'channel', 'target').find(
    ({ attributes }) => attributes['name'] === 'org.qemu.guest_agent.0',
  );
  if (target === undefined) return 'none';
  return target.attributes['state'] === 'connected' ? 'connected' : 'configured';
}
