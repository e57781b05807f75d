/**
 * Measures the memory that this host has for managed guests, and what each of them needs. All figures are configured
 * sizes, so they change only when an operator changes the host or a guest.
 */
import { readTextOrEmpty } from '#src/base/ports.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { isXenHost } from '#src/libvirt/host-uri.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { type XenMemory, xenMemory } from '#src/libvirt/xl.ts';
import { definitionFile, type GuestPorts, libvirtOf } from '#src/preflight/guests/local-definition.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export interface MemoryMeterDeps {
  readonly ports: GuestPorts;
  /** The cluster's stored definition of a guest, if there is one. Never rejects. */
  readonly stored: (guest: string) => Promise<string | undefined>;
  /** The XML of a managed guest that is running here. */
  readonly live: (guest: string) => string | undefined;
  /** Receives the size of each managed guest. */
  readonly foundSize?: (guest: string, memoryMiB: number) => void;
  /** Receives the XML of the unmanaged guests that are running here, by name. */
  readonly foundUnmanaged?: (guests: ReadonlyMap<string, string>) => void;
}

/** Never rejects. */
type MeasureMemory = (guests: ReadonlyMap<string, KeptGuest>) => Promise<NodeMemory>;

type Size = Pick<DomainDefinition, 'memoryKiB' | 'hugePages'>;

const DOM0 = 'Domain-0';

/** The reserve covers the kernel, the daemons and the overhead of each guest. It never exceeds a quarter of the host. */
function reserveMiB(totalMiB: number): number {
  return Math.min(totalMiB / 4, 512 + totalMiB / 32);
}

export function createMemoryMeter({
  ports,
  stored,
  live,
  foundSize,
  foundUnmanaged,
}: MemoryMeterDeps): MeasureMemory {
  /** The sizes from the previous measurement, by XML, so that an idle node parses nothing. */
  let parsed = new Map<string, Size | undefined>();
  let previous = parsed;
  /** The last successful readings, which still apply while libvirt does not respond. */
  let unmanaged: ReadonlyMap<string, Size> = new Map();
  const defined = new Map<string, Size | undefined>();
  let xen: XenMemory | undefined;

  function sizeOf(xml: string | undefined): Size | undefined {
    if (xml === undefined) return undefined;
    const size = previous.get(xml) ?? parseDomain(xml);
    parsed.set(xml, size);
    return size;
  }

  async function definedSize({ resource }: KeptGuest): Promise<Size | undefined> {
    const { name, attributes } = resource;
    const size = sizeOf(await stored(name)) ?? sizeOf((await definitionFile(ports, resource))?.xml);
    if (size !== undefined) return size;
    const answer = await (await libvirtOf(ports, attributes))(['dumpxml', '--inactive', '--domain', name]);
    if (answer.kind !== 'silent')
      defined.set(name, answer.kind === 'done' ? sizeOf(answer.stdout) : undefined);
    return defined.get(name);
  }

  async function guestSize(guest: KeptGuest): Promise<Size> {
    const { name, attributes } = guest.resource;
    const configured = { memoryKiB: Math.max(0, Number(attributes['memory']) || 0) * 1024, hugePages: false };
    const next = (await definedSize(guest)) ?? configured;
    // A running guest keeps its size until it is restarted with a smaller definition.
    const current = sizeOf(live(name));
    const size = current !== undefined && current.memoryKiB > next.memoryKiB ? current : next;
    foundSize?.(name, mebibytes([size]));
    return size;
  }

  async function unmanagedSizes(guests: ReadonlyMap<string, KeptGuest>): Promise<readonly Size[]> {
    const [first] = guests.values();
    const virsh = await libvirtOf(ports, first?.resource.attributes ?? {});
    const listed = await virsh(['list', '--name']);
    const names = listed.kind === 'done' ? guestNames(listed.stdout) : [...unmanaged.keys()];
    const found = new Map<string, Size>();
    const definitions = new Map<string, string>();
    for (const name of names.filter((one) => one !== DOM0 && !guests.has(one))) {
      const answer = listed.kind === 'done' ? await virsh(['dumpxml', '--domain', name]) : listed;
      const size = answer.kind === 'done' ? sizeOf(answer.stdout) : unmanaged.get(name);
      if (size !== undefined) found.set(name, size);
      if (answer.kind === 'done') definitions.set(name, answer.stdout);
    }
    unmanaged = found;
    foundUnmanaged?.(definitions);
    return [...found.values()];
  }

  /** The memory that the host can give to guests, and the part of it that is set aside as huge pages. */
  async function hostMemory(): Promise<{ readonly usable: number; readonly pool: number } | undefined> {
    const text = await readTextOrEmpty(ports.files, '/proc/meminfo');
    const field = (name: string): number =>
      Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, 'm').exec(text)?.[1] ?? 0) / 1024;
    const total = field('MemTotal');
    if (total === 0) return undefined;
    if (!(await isXenHost(ports.files))) return { usable: total - reserveMiB(total), pool: field('Hugetlb') };
    xen ??= await xenMemory(ports.commands);
    if (xen === undefined) return undefined;
    // Under Xen, /proc/meminfo describes dom0, which gives up memory for guests unless its size is fixed.
    const machine = xen.totalKiB / 1024;
    const dom0 = xen.freeKiB === undefined ? 0 : total + machine / 64;
    return { usable: machine - Math.max(dom0, reserveMiB(machine)), pool: 0 };
  }

  return async (guests) => {
    [previous, parsed] = [parsed, new Map()];
    const needs: Record<string, number> = {};
    const hugePageNeeds: Record<string, number> = {};
    const sized = [...guests.values()].map(async (guest) => [guest.service, await guestSize(guest)] as const);
    for (const [service, size] of await Promise.all(sized)) {
      needs[service] = (needs[service] ?? 0) + mebibytes([size]);
      if (size.hugePages) hugePageNeeds[service] = (hugePageNeeds[service] ?? 0) + mebibytes([size]);
    }
    const host = await hostMemory();
    if (host === undefined) return { needs, hugePageNeeds };
    const others = await unmanagedSizes(guests);
    const fromPool = Math.min(host.pool, mebibytes(others.filter(({ hugePages }) => hugePages)));
    const capacityMiB = Math.max(0, Math.floor(host.usable - host.pool - mebibytes(others) + fromPool));
    return { capacityMiB, hugePagesMiB: Math.floor(host.pool - fromPool), needs, hugePageNeeds };
  };
}

function mebibytes(sizes: readonly Size[]): number {
  return Math.ceil(sizes.reduce((sum, { memoryKiB }) => sum + memoryKiB, 0) / 1024);
}
