/**
 * Derives a stand-in from a guest's definition: a domain with the same machine, CPU, firmware and device models, but
 * with none of the guest's data, addresses or host devices. It has nothing to boot, even if an operator resumes it.
 * Only listed elements are copied. libvirt/host-paths.ts and host-resources.ts check what is replaced or dropped.
 */
import { find, renderTree, textAt, type XmlNode } from '#src/config/xml/tree.ts';
import { SCRATCH, STAND_IN, STAND_IN_UUID } from '#src/libvirt/stand-in-name.ts';
import { devicesRule, type MayAttach } from './stand-in-devices.ts';
import {
  attributesOf,
  childrenOf,
  copy,
  drop,
  each,
  element,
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
  ...each('kernel initrd cmdline dtb acpi boot bootmenu bios smbios', drop),
};

const CPU_TUNING: Rules = {
  ...each('vcpupin emulatorpin iothreadpin', settings),
  ...each('shares period quota global_period global_quota emulator_period emulator_quota', drop),
  ...each('iothread_period iothread_quota', drop),
};

/** A static label belongs to the guest, and grants access to its files. */
const securityLabel: Rule = (node, omit) =>
  node.attributes['type'] === 'static' ? void omit('a static <seclabel>') : only('type model')(node, omit);

const DOMAIN: Rules = {
  ...each('name uuid genid title description metadata on_poweroff on_reboot on_crash on_lockfailure', drop),
  ...each('memory currentMemory maxMemory memtune blkiotune sysinfo', drop),
  memoryBacking: (node, omit) =>
    void childrenOf(node, each('hugepages nosharepages locked source access allocation discard', drop), omit),
  ...each('vcpu vcpus iothreads iothreadids defaultiothread pm', settings),
  clock: (node, omit) => element('clock', { offset: 'utc' }, childrenOf(node, { timer: settings }, omit)),
  os: copy(OS),
  features: copy(each(FEATURES, settings)),
  cpu: copy({ ...each('model vendor topology feature cache maxphysaddr', settings), numa: drop }),
  cputune: copy(CPU_TUNING),
  numatune: copy({ memory: settings, memnode: drop }),
  resource: (node) => {
    const partition = textAt(node, 'partition');
    return partition === '' ? undefined : element('resource', {}, [element('partition', {}, partition)]);
  },
  seclabel: securityLabel,
};

/** Returns the reason instead if no stand-in is possible. */
export function standInFor(domain: XmlNode, mayAttach: MayAttach): StandIn | { readonly why: string } {
  const { type = '' } = domain.attributes;
  if (type !== 'kvm' && type !== 'qemu') return { why: `trial starts do not support ${type} guests` };
  const loader = find(domain, 'os', 'loader')[0]?.attributes;
  if (loader?.['type'] === 'pflash' && loader['readonly'] !== 'yes')
    return { why: "the guest's firmware file is writable, so QEMU would lock it" };
  const omitted = new Set<string>();
  const rules = { ...DOMAIN, devices: devicesRule(mayAttach) };
  const root = element('domain', { type }, [
    element('name', {}, STAND_IN),
    element('uuid', {}, STAND_IN_UUID),
    element('title', {}, 'Trial start by Picket; removed automatically'),
    element('memory', { unit: 'MiB' }, MEMORY_MIB),
    element('on_reboot', {}, 'destroy'),
    ...childrenOf(domain, rules, (what) => omitted.add(what)),
  ]);
  return { xml: renderTree(root), omitted: [...omitted] };
}
