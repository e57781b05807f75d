/** Generates the libvirt definition of a new guest with virt-install, for hardware that all of its nodes provide. */
import { listed } from '#src/conditions/format.ts';
import { escaped } from '#src/config/add-guest.ts';
import { find, readTree, textAt } from '#src/config/xml/tree.ts';
import { fail, type Node, namesOf } from './node.ts';
import { settled } from './plan.ts';
import { MIB } from './values.ts';

export interface Hardware {
  readonly memory: number;
  readonly vcpus?: string;
  readonly cpu?: string;
  readonly network?: readonly string[];
  readonly osinfo?: string;
  readonly bus?: 'virtio' | 'sata';
  /** Further options of virt-install. */
  readonly extra?: readonly string[];
}

/** These options would create storage, rename the guest, or start an installation. virt-install accepts any unique prefix. */
const RESERVED = [
  'disk',
  'file',
  'name',
  'cdrom',
  'location',
  'install',
  'reinstall',
  'cloud-init',
  'unattended',
  'connect',
  'autostart',
  'transient',
];

const CPU_FILE = '/run/picket-storage.xml';

/** The definition has no disks, so that the nodes can check it before they exist. */
export async function generateDefinition(
  local: Node,
  nodes: readonly Node[],
  name: string,
  hardware: Hardware,
): Promise<string> {
  const { memory, vcpus = '2', osinfo = 'linux2022', extra = [] } = hardware;
  const given = extra.flatMap((argument) => /^--([^=]+)/.exec(argument)?.[1] ?? []);
  const reserved =
    RESERVED.find((option) => given.some((one) => option.startsWith(one))) ??
    extra.find((one) => /^-[cfln]/.test(one));
  if (reserved !== undefined)
    fail(`the virt-install option "${reserved}" cannot be used here; see picket guest create --help`);
  if ((await local.run(['virsh', 'uri'])).startsWith('xen'))
    fail('this command creates only KVM guests. For Xen, use picket disk create and picket guest add');
  const family = (await local.run(['uname', '-m'])).trim() === 'x86_64' ? 'q35' : 'virt';
  const reports = await settled(
    nodes.map((node) => node.run(['virsh', 'domcapabilities', '--machine', family])),
  );
  const capabilities = reports.map(readTree);
  const types = capabilities.map((one) => textAt(one, 'domain'));
  const emulating = nodes.filter((_, index) => types[index] !== 'kvm');
  if (new Set(types).size > 1)
    fail(`KVM is not available on ${namesOf(emulating)}. Enable virtualization in the firmware`);
  // QEMU supports the machine types of its earlier versions.
  const [machine = family] = capabilities
    .map((one) => textAt(one, 'machine'))
    .sort(new Intl.Collator('en', { numeric: true }).compare);
  const defaults = {
    name,
    memory: String(memory / MIB),
    vcpus,
    osinfo,
    machine,
    'virt-type': types[0] ?? 'kvm',
    cpu: hardware.cpu ?? (await commonCpu(local, reports)),
    disk: 'none',
    graphics: 'vnc,listen=127.0.0.1',
  };
  const networks =
    hardware.network ?? (given.includes('network') ? [] : [`bridge=${await commonBridge(nodes)}`]);
  return local.run([
    'virt-install',
    ...Object.entries(defaults).flatMap(([option, value]) =>
      given.includes(option) ? [] : [`--${option}=${value}`],
    ),
    ...networks.map((network) => `--network=${network}`),
    '--channel=unix,target.type=virtio,target.name=org.qemu.guest_agent.0',
    // An empty disk does not boot, so an installer runs only until it has finished.
    '--boot=hd,cdrom',
    ...extra,
    ...['--import', '--dry-run', '--print-xml'],
  ]);
}

/** Returns the value of `--cpu` for the best model and features that all nodes support. */
async function commonCpu(local: Node, reports: readonly string[]): Promise<string> {
  const remedy = 'Select a model with --cpu, such as qemu64';
  const baseline = ['virsh', 'hypervisor-cpu-baseline', '--migratable', '--file', CPU_FILE];
  await local.write(CPU_FILE, reports.join('\n'));
  const { code, stdout, stderr } = await local.attempt(baseline);
  const cpu = readTree(stdout);
  if (code !== 0 || textAt(cpu, 'model') === '')
    fail(`libvirt found no CPU model that all nodes support (${stderr.trim()}). ${remedy}`);
  return [
    textAt(cpu, 'model'),
    // virt-install would otherwise add the security features of this host, which a peer may lack.
    'secure=off',
    ...find(cpu, 'feature').map(({ attributes }) => `${attributes['policy']}=${attributes['name']}`),
  ].join(',');
}

/** The bridges of libvirt and of container runtimes are private to each host. */
async function commonBridge(nodes: readonly Node[]): Promise<string> {
  const lists = await settled(
    nodes.map(
      async (node) =>
        (await node.run(['ip', '-brief', 'link', 'show', 'type', 'bridge'])).match(/^\S+/gm) ??
        ([] as string[]),
    ),
  );
  const common = (lists[0] ?? []).filter(
    (bridge) =>
      !/^(virbr|docker|podman|lx[cd]br|cni)/.test(bridge) && lists.every((list) => list.includes(bridge)),
  );
  if (common.length > 1)
    fail(`the nodes have several bridges: ${listed(common)}. Select one with --network bridge=NAME`);
  return (
    common[0] ??
    fail('no bridge exists on all nodes. Create one with the same name on each node, or specify --network')
  );
}

const MARKER = 'xmlns:picket="urn:picket:guest"';

/** Whether `picket guest create` generated the definition for this request. */
export function isCreatedBy(xml: string, request: string): boolean {
  return find(readTree(xml), 'metadata', 'picket:created')[0]?.attributes['request'] === request;
}

/** Adds the disks, which virt-install would register in a storage pool, and a marker that identifies the request. */
export function completeDefinition(
  xml: string,
  request: string,
  path: string,
  cdroms: readonly string[],
  { bus = 'virtio' }: Hardware,
): string {
  const [type, source] = path.startsWith('/dev/') ? ['block', 'dev'] : ['file', 'file'];
  const cdromBus = xml.includes('arch="x86_64"') ? 'sata' : 'scsi';
  const disks = [
    // With a host cache, a migration or failover would lose writes.
    `<disk type="${type}" device="disk"><driver name="qemu" type="raw" cache="none" io="native"/><source ${source}="${escaped(path)}"/><target dev="${bus === 'virtio' ? 'vda' : 'sda'}" bus="${bus}"/></disk>`,
    ...cdroms.map(
      (file, index) =>
        `<disk type="file" device="cdrom"><driver name="qemu" type="raw"/><source file="${escaped(file)}" startupPolicy="optional"/><target dev="sd${'bc'[index]}" bus="${cdromBus}"/><readonly/></disk>`,
    ),
  ];
  return (xml.includes('</metadata>') ? xml : xml.replace('</name>', '</name><metadata></metadata>'))
    .replace('</metadata>', `<picket:created ${MARKER} request="${request}"/></metadata>`)
    .replace('</devices>', () => `${disks.join('\n')}\n</devices>`);
}
