/**
 * Measures the memory that this host has for managed guests, and what each of them needs. All figures are configured
 * sizes, so they change only when an operator changes the host or a guest.
 */
import { readTextOrEmpty } from '#src/base/ports.ts';
import type { KeptGuest } from '#src/config/guests.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { isXenHost } from '#src/libvirt/host-uri.ts';
import type { LibvirtModel } from '#src/libvirt/model.ts';
import { type XenMemory, xenMemory } from '#src/libvirt/xl.ts';
import { definitionFile, type GuestPorts, libvirtOf } from '#src/preflight/guests/local-definition.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export interface MemoryMeterDeps {
  readonly ports: GuestPorts;
  /** The cluster's stored definition of a guest, if there is one. Never rejects. */
  readonly stored: (guest: string) => Promise<string | undefined>;
  readonly model: Pick<LibvirtModel, 'current' | 'running' | 'guests'>;
  /** Receives the size of each managed guest. */
  readonly foundSize?: (guest: string, memoryMiB: number) => void;
}

/** Never rejects. */
type MeasureMemory = (guests: ReadonlyMap<string, KeptGuest>) => Promise<NodeMemory>;

type Size = Pick<DomainDefinition, 'memoryKiB' | 'hugePages'>;

const DOM0 = 'Domain-0';

/** The reserve covers the kernel, the daemons and the overhead of each guest. It never exceeds a quarter of the host. */
function reserveMiB(totalMiB: number): number {
  return Math.min(totalMiB / 4, 512 + totalMiB / 32);
}

function sizeOf(xml: string | undefined): Size | undefined {
  return xml === undefined ? undefined : parseDomain(xml);
}

export function createMemoryMeter({ ports, stored, model, foundSize }: MemoryMeterDeps): MeasureMemory {
  let xen: XenMemory | undefined;

  async function definedSize({ resource }: KeptGuest): Promise<Size | undefined> {
    const { name, attributes } = resource;
    const size = sizeOf(await stored(name)) ?? sizeOf((await definitionFile(ports, resource))?.xml);
    if (size === undefined) await model.current(await libvirtOf(ports, attributes), name);
    return size ?? sizeOf(model.guests().get(name)?.definition);
  }

  async function guestSize(guest: KeptGuest): Promise<Size> {
    const { name, attributes } = guest.resource;
    const configured = { memoryKiB: Math.max(0, Number(attributes['memory']) || 0) * 1024, hugePages: false };
    const next = (await definedSize(guest)) ?? configured;
    // A running guest keeps its size until it is restarted with a smaller definition.
    const current = sizeOf(model.guests().get(name)?.live);
    const size = current !== undefined && current.memoryKiB > next.memoryKiB ? current : next;
    foundSize?.(name, mebibytes([size]));
    return size;
  }

  async function unmanagedSizes(guests: ReadonlyMap<string, KeptGuest>): Promise<readonly Size[]> {
    const [first] = guests.values();
    const virsh = await libvirtOf(ports, first?.resource.attributes ?? {});
    const isUnmanaged = (name: string): boolean => name !== DOM0 && !guests.has(name);
    for (const name of ((await model.running(virsh)) ?? []).filter(isUnmanaged))
      await model.current(virsh, name);
    return [...model.guests()].flatMap(([name, { live }]) => (isUnmanaged(name) && sizeOf(live)) || []);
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
