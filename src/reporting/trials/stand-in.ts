/**
 * Derives a stand-in from a guest's definition: a domain with the same machine, CPU, firmware and device models, but
 * with none of the guest's data, addresses or host devices. It has nothing to boot, even if an operator resumes it.
 * Only listed elements are copied. The direct checks of the others are in preflight/guests/fit-check.ts.
 */
import { find, renderTree, type XmlNode } from '#src/base/xml/tree.ts';
import { guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { LIBVIRT_DIRECTORY } from '#src/libvirt/host-paths.ts';
import { SCRATCH, STAND_IN, STAND_IN_UUID } from '#src/libvirt/stand-in-name.ts';
import type { Provided } from '#src/preflight/provided.ts';
import { devicesRule, type MayAttach } from './stand-in-devices.ts';
import { diskRule, type NetworkImage } from './stand-in-disks.ts';
import {
  attributesOf,
  type Coverage,
  checked,
  childrenOf,
  copy,
  each,
  element,
  irrelevant,
  only,
  type Rule,
  type Rules,
  settings,
} from './stand-in-rules.ts';

export interface StandIn {
  /** Guests that differ only in their identity and data have the same stand-in. */
  readonly xml: string;
  /** The parts of the definition that neither the stand-in nor a direct check covers. */
  readonly omitted: readonly string[];
  /** The images that network-disks.ts must open. */
  readonly images: readonly NetworkImage[];
}

/** The smallest size that every architecture accepts. A paused QEMU touches almost none of it. */
const MEMORY_MIB = '256';

const FEATURES = [
  'acpi apic pae hap viridian privnet hyperv kvm pvspinlock pmu vmport gic smm ioapic hpt vmcoreinfo htm',
  'nested-hv ccf-assist msrs cfpc sbbc ibs tcg async-teardown ras ps2 aia',
].join(' ');

const OS: Rules = {
  ...each('type firmware', settings),
  loader: (node) => element('loader', attributesOf(node, 'readonly type secure stateless format'), node.text),
  nvram: (node) => element('nvram', attributesOf(node, 'template templateFormat format'), `${SCRATCH}/nvram`),
  // libvirt changes the owner and the label of a kernel, even while the guest uses it on another host.
  ...each('kernel initrd dtb', checked()),
  acpi: checked({ table: checked() }),
  ...each('cmdline boot bootmenu bios smbios', irrelevant),
};

const CPU_TUNING: Rules = {
  ...each('vcpupin emulatorpin iothreadpin', settings),
  ...each('shares period quota global_period global_quota emulator_period emulator_quota', irrelevant),
  ...each('iothread_period iothread_quota', irrelevant),
};

/** A static label belongs to the guest, and grants access to its files. */
const securityLabel: Rule = (node, coverage) =>
  node.attributes['type'] === 'static'
    ? { untested: 'a static <seclabel>' }
    : only('type model', each('label imagelabel', irrelevant))(node, coverage);

const DOMAIN: Rules = {
  ...each(
    'name uuid genid title description metadata on_poweroff on_reboot on_crash on_lockfailure',
    irrelevant,
  ),
  ...each('currentMemory maxMemory memtune', irrelevant),
  memory: checked(),
  sysinfo: checked({ entry: checked(), ...each('bios system baseBoard chassis oemStrings', irrelevant) }),
  memoryBacking: checked({
    hugepages: checked({ page: checked() }),
    ...each('nosharepages locked source access allocation discard', irrelevant),
  }),
  ...each('vcpu vcpus iothreads iothreadids defaultiothread pm', settings),
  clock: (node, coverage) =>
    element('clock', { offset: 'utc' }, childrenOf(node, { timer: settings }, coverage)),
  os: copy(OS),
  features: copy(each(FEATURES, settings)),
  cpu: copy({ ...each('model vendor topology feature cache maxphysaddr', settings), numa: irrelevant }),
  cputune: copy(CPU_TUNING),
  numatune: copy({ memory: settings }),
  resource: copy({ partition: (node) => element('partition', {}, node.text) }),
  seclabel: securityLabel,
};

/** Returns the reason instead if no stand-in is possible. */
export function standInFor(
  domain: XmlNode,
  mayAttach: MayAttach,
  provided: Provided,
): StandIn | { readonly why: string } {
  const { type = '' } = domain.attributes;
  if (type !== 'kvm' && type !== 'qemu') return { why: `trial starts do not support ${type} guests` };
  const loader = find(domain, 'os', 'loader')[0]?.attributes;
  if (loader?.['type'] === 'pflash' && loader['readonly'] !== 'yes')
    return { why: "the guest's firmware file is writable, so QEMU would lock it" };
  const coverage: Coverage = {
    omitted: new Set(),
    examined: new Set(),
    hasDirectCheck: checkedPaths(domain),
  };
  const images: NetworkImage[] = [];
  const rules = { ...DOMAIN, devices: devicesRule(mayAttach, diskRule(provided, images)) };
  const root = element('domain', { type }, [
    element('name', {}, STAND_IN),
    element('uuid', {}, STAND_IN_UUID),
    element('title', {}, 'Trial start by Picket; removed automatically'),
    element('memory', { unit: 'MiB' }, MEMORY_MIB),
    element('on_reboot', {}, 'destroy'),
    ...childrenOf(domain, rules, coverage),
  ]);
  return { xml: renderTree(root), omitted: [...coverage.omitted], images };
}

/** Uses the same lists as the direct checks. libvirt creates the pseudoterminals and the files in its own directories. */
function checkedPaths(domain: XmlNode): Coverage['hasDirectCheck'] {
  const xml = renderTree(domain);
  const { files = [], hostPaths = [], tpm } = parseDomain(xml) ?? {};
  const listed = [
    ...[...files, ...hostPaths].map(({ path }) => path),
    ...guestDiskUses(xml).map(({ source }) => source),
    tpm,
  ];
  const directories = hostPaths.flatMap(({ path, isWritten }) => (isWritten ? path : []));
  return (path) =>
    listed.includes(path) ||
    directories.includes(path.slice(0, path.lastIndexOf('/'))) ||
    path.startsWith('/dev/pts/') ||
    LIBVIRT_DIRECTORY.test(path);
}
