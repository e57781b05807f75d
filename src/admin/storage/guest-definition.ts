/** Generates the libvirt definition of a new guest with virt-install, for hardware that all of its nodes provide. */
import { find, readTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import type { Cpu } from '#src/libvirt/cpu-features.ts';
import { COMMON, commonCpu } from './guest-cpu.ts';
import { type Drives, drivesXml } from './guest-drives.ts';
import type { Firmware } from './images/firmware.ts';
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
  readonly firmware?: Firmware;
  readonly pxe?: boolean;
  /** Further options of virt-install. */
  readonly extra?: readonly string[];
}

export interface Definition {
  /** It has no disks, so that the nodes can check it before they exist. */
  readonly xml: string;
  readonly bus: 'virtio' | 'sata';
  readonly firmware: Firmware;
}

/** These options would create storage, rename the guest, or start an installation. virt-install accepts any unique prefix. */
const RESERVED = [
  'disk',
  'file',
  'name',
  'cdrom',
  'location',
  'pxe',
  'extra-args',
  'install',
  'reinstall',
  'cloud-init',
  'unattended',
  'connect',
  'autostart',
  'transient',
];

/** virt-install selects a bus for this disk, which it neither opens nor registers in a storage pool. */
const SAMPLE_DISK = 'source.protocol=nbd,source.host.transport=unix,source.host.socket=/nonexistent';

/** `detected` is the firmware that the first disk requires. */
export async function generateDefinition(
  local: Node,
  nodes: readonly Node[],
  name: string,
  hardware: Hardware,
  detected?: Firmware,
): Promise<Definition> {
  const { memory, vcpus = '2', osinfo = 'linux2022', pxe = false, extra = [] } = hardware;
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
  const isCommon = (hardware.cpu ?? COMMON) === COMMON && !given.includes('cpu');
  const defaults = {
    name,
    memory: String(memory / MIB),
    vcpus,
    osinfo,
    machine,
    'virt-type': types[0] ?? 'kvm',
    cpu: isCommon ? cpuOption(await commonCpu(local, reports)) : hardware.cpu,
    disk: SAMPLE_DISK,
    // Every local user could connect to a TCP port.
    graphics: 'vnc,listen=socket',
    // libvirt stops a guest that reports a panic, and Picket then recovers it.
    ...(family === 'q35' && { panic: 'isa' }),
  };
  const networks =
    hardware.network ?? (given.includes('network') ? [] : [`bridge=${await commonBridge(nodes)}`]);
  const output = await local.run([
    'virt-install',
    ...Object.entries(defaults).flatMap(([option, value]) =>
      given.includes(option) ? [] : [`--${option}=${value}`],
    ),
    ...networks.map((network) => `--network=${network}`),
    '--channel=unix,target.type=virtio,target.name=org.qemu.guest_agent.0',
    // An empty disk does not boot, so an installer runs only until it has finished.
    pxe ? '--boot=hd,network,cdrom' : '--boot=hd,cdrom',
    ...extra,
    ...['--import', '--dry-run', '--print-xml'],
  ]);
  const domain = readTree(output) ?? fail('cannot parse the output of virt-install');
  const system = find(domain, 'metadata', 'libosinfo:libosinfo', 'libosinfo:os')[0]?.attributes['id'];
  const [sample] = find(domain, 'devices', 'disk', 'target');
  // virt-install assumes that an unknown system lacks virtio drivers, but a cloud image may have no others.
  const bus =
    hardware.bus ?? (system === undefined || sample?.attributes['bus'] === 'virtio' ? 'virtio' : 'sata');
  // The guest must still boot after an update has removed a feature from the hosts.
  const relaxed = isCommon ? output.replace(/<cpu (?![^>]*check=)/, '<cpu check="none" ') : output;
  const diskless = relaxed.replace(/<disk\b[\s\S]*?<\/disk>\s*/, '');
  const xml = system?.startsWith('http://microsoft.com/') ? withOneSocket(diskless, domain) : diskless;
  const definition = { ...withFirmware(xml, domain, hardware.firmware, detected), bus };
  const lacking = nodes.filter((_, index) => !supportsUefi(capabilities[index]));
  if (definition.xml.includes('firmware="efi"') && lacking.length > 0)
    fail(
      `${name} requires UEFI firmware, which is not installed on ${namesOf(lacking)}. Install ovmf (Debian) or edk2-ovmf (RHEL)`,
    );
  return definition;
}

/** By default, each vCPU is a socket, and the desktop editions of Windows use at most one or two sockets. */
function withOneSocket(xml: string, domain: XmlNode): string {
  if (find(domain, 'cpu', 'topology').length + find(domain, 'cpu', 'numa').length > 0) return xml;
  const topology = `<topology sockets="1" cores="${Number(textAt(domain, 'vcpu'))}" threads="1"/>`;
  if (find(domain, 'cpu').length === 0) return xml.replace('<devices>', `<cpu>${topology}</cpu><devices>`);
  return xml.replace(/<cpu( [^>]*)?\/>/, '<cpu$1></cpu>').replace('</cpu>', `${topology}</cpu>`);
}

/** Without enrolled keys, unsigned boot loaders work too. Some distributions have no firmware without Secure Boot. */
const UEFI = '<os firmware="efi"><firmware><feature enabled="no" name="enrolled-keys"/></firmware>';

/** The choice of `--osinfo` or of virt-install's `--boot` takes precedence over the detected firmware. */
function withFirmware(
  xml: string,
  domain: XmlNode,
  wanted: Firmware | undefined,
  detected: Firmware | undefined,
): Pick<Definition, 'xml' | 'firmware'> {
  const selected = find(domain, 'os')[0]?.attributes['firmware'];
  const [loader] = find(domain, 'os', 'loader');
  const isKernel = wanted === undefined && find(domain, 'os', 'kernel').length > 0;
  if (selected === undefined && loader === undefined && !isKernel)
    return (wanted ?? detected) === 'uefi'
      ? { xml: xml.replace('<os>', UEFI), firmware: 'uefi' }
      : { xml, firmware: 'bios' };
  const firmware = selected === 'efi' || loader?.attributes['type'] === 'pflash' ? 'uefi' : 'bios';
  if (wanted !== undefined && wanted !== firmware)
    fail(`--osinfo or --boot selects ${firmware.toUpperCase()}. Omit that option or --firmware ${wanted}`);
  return { xml, firmware };
}

function supportsUefi(capabilities: XmlNode | undefined): boolean {
  return find(capabilities, 'os', 'enum', 'value').some(({ text }) => text === 'efi');
}

/** Whether the firmware starts a boot loader that has no signature. */
export function bootsUnsigned({ xml, firmware }: Definition): boolean {
  const features = find(readTree(xml), 'os', 'firmware', 'feature');
  return firmware === 'bios' || features.some(({ attributes }) => attributes['enabled'] === 'no');
}

function cpuOption({ model, required, disabled }: Cpu): string {
  return [
    model,
    // virt-install would otherwise add the security features of this host, which a peer may lack.
    'secure=off',
    ...required.map((name) => `require=${name}`),
    ...disabled.map((name) => `disable=${name}`),
  ].join(',');
}

/** The bridges of libvirt and of container runtimes are private to each host. */
async function commonBridge(nodes: readonly Node[]): Promise<string> {
  // The JSON of `ip -details` is invalid on some hosts with a tunnel.
  const outputs = await settled(
    nodes.map((node) => node.run(['ip', '-brief', 'link', 'show', 'type', 'bridge'])),
  );
  const lists = outputs.map((output): readonly string[] => output.match(/^\S+/gm) ?? []);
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
export function completeDefinition({ xml, bus }: Definition, request: string, drives: Drives): string {
  const disks = drivesXml(drives, bus, xml.includes('arch="x86_64"') ? 'sata' : 'scsi');
  return (xml.includes('</metadata>') ? xml : xml.replace('</name>', '</name><metadata></metadata>'))
    .replace('</metadata>', `<picket:created ${MARKER} request="${request}"/></metadata>`)
    .replace('</devices>', () => `${disks}\n</devices>`);
}
