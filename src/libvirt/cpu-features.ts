/**
 * Determines which features a host's x86 CPU offers to a guest, and which of them the guest gets. libvirt describes a
 * CPU as a named model and the differences from it, and the choice of the model depends on libvirt's version.
 */
import { find, readTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import type { DomainDefinition } from './domain-xml.ts';
import type { Virsh } from './virsh.ts';

export interface Cpu {
  /** Empty if libvirt does not report the CPU. */
  readonly model: string;
  readonly required: readonly string[];
  readonly disabled: readonly string[];
}

/** A host's CPU, and a libvirt that has the definition of its model. */
export interface HostCpu {
  readonly cpu: Cpu;
  readonly virsh: Virsh;
}

/**
 * QEMU derives `ht` and `cmp_legacy` from the guest's topology, and gives `invtsc` to no guest that can migrate freely.
 * Only recent versions of libvirt report the details of `vmx`, so they differ between equal hosts.
 */
const NOT_COMPARED = /^(?:ht|cmp_legacy|invtsc|vmx-.*)$/;

export function isComparable({ type, arch = 'x86_64' }: DomainDefinition): boolean {
  return ['kvm', 'qemu'].includes(type) && ['x86_64', 'i686'].includes(arch);
}

/** Such a guest gets the features of each host to which it migrates, and libvirt does not compare them. */
export function isPassthrough({ cpu }: DomainDefinition): boolean {
  return cpu.mode === 'host-passthrough' || cpu.mode === 'maximum';
}

/** `attributes` are those of a `<vm>`. */
export function ignoredFeatures(attributes: Readonly<Record<string, string>>): readonly string[] {
  return attributes['ignore_cpu_features']?.match(/[^\s,]+/g) ?? [];
}

/** The arguments of virsh that print the capabilities of the guest's hypervisor. */
export function capabilitiesQuery({ type, arch, machine, emulator }: DomainDefinition): readonly string[] {
  const given = Object.entries({ virttype: type || undefined, arch, machine, emulatorbin: emulator });
  return ['domcapabilities', ...given.flatMap(([name, value]) => (value ? [`--${name}`, value] : []))];
}

export function hostModel(capabilities: string): XmlNode | undefined {
  const modes = find(readTree(capabilities), 'cpu', 'mode');
  return modes.find(({ attributes }) => attributes['name'] === 'host-model');
}

export function readCpu(element: XmlNode | undefined): Cpu {
  const withPolicy = (...policies: readonly string[]): readonly string[] =>
    find(element, 'feature').flatMap(({ attributes: { policy = 'require', name = '' } }) =>
      policies.includes(policy) ? name : [],
    );
  return {
    model: textAt(element, 'model'),
    required: withPolicy('require', 'force', 'optional'),
    disabled: withPolicy('disable', 'forbid'),
  };
}

/** The CPU that a new QEMU process of the guest would find. Never rejects. */
export async function queryHostCpu(virsh: Virsh, domain: DomainDefinition): Promise<HostCpu | Error> {
  const answer = await virsh(capabilitiesQuery(domain));
  return answer.kind === 'done'
    ? { cpu: readCpu(hostModel(answer.stdout)), virsh }
    : new Error(answer.message);
}

/** Never rejects. */
export async function featuresOf({ cpu, virsh }: HostCpu): Promise<readonly string[] | Error> {
  // hypervisor-cpu-baseline would omit the features that an update has removed from this host.
  const model = `<cpu><arch>x86_64</arch><model>${cpu.model}</model></cpu>`;
  const answer = await virsh(['cpu-baseline', '--features', '/dev/stdin'], model);
  if (answer.kind !== 'done') return new Error(answer.message);
  const all = new Set([...readCpu(readTree(answer.stdout)).required, ...cpu.required]);
  return [...all].filter((name) => !cpu.disabled.includes(name) && !NOT_COMPARED.test(name)).toSorted();
}

/** The features that the guest gets on that host. libvirt allows only a passthrough guest to lose the `ignored` ones. Never rejects. */
export async function guestFeatures(
  domain: DomainDefinition,
  host: HostCpu,
  ignored: readonly string[] = [],
): Promise<readonly string[] | Error> {
  const cpu = readCpu(readTree(domain.cpu.xml));
  const offered = await featuresOf(host);
  if (offered instanceof Error) return offered;
  const enabled = offered.filter((name) => !cpu.disabled.includes(name));
  if (isPassthrough(domain)) return enabled.filter((name) => !ignored.includes(name));
  if (domain.cpu.mode === 'host-model') return enabled;
  const wanted = cpu.model === '' ? [] : await featuresOf({ ...host, cpu });
  return wanted instanceof Error ? wanted : offered.filter((name) => wanted.includes(name));
}

/** The features that the guest would lose if it continued on another host. Never rejects. */
export async function lostFeatures(
  domain: DomainDefinition,
  from: HostCpu | Error,
  to: HostCpu | Error,
  ignored: readonly string[],
): Promise<readonly string[] | Error> {
  if (from instanceof Error) return from;
  if (to instanceof Error) return to;
  const isEqual = JSON.stringify(from.cpu) === JSON.stringify(to.cpu);
  if (isEqual || from.cpu.model === '' || to.cpu.model === '') return [];
  const [used, offered] = await Promise.all([guestFeatures(domain, from, ignored), featuresOf(to)]);
  if (used instanceof Error) return used;
  if (offered instanceof Error) return offered;
  return used.filter((name) => !offered.includes(name));
}
