/** The memory figures that a host derives from its kernel, its hypervisor and libvirt. */
import { expect, test } from 'vitest';
import { createMemoryMeter } from '#src/cluster/guests/memory-meter.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { guestsOf } from '#src/config/guests.ts';
import { createLibvirtModel } from '#src/libvirt/model.ts';
import { virshPorts } from '#test/libvirt/ports.ts';
import { serviceConfig } from '#test/simulator/cluster-config.ts';

const HUGE = '<memoryBacking><hugepages/></memoryBacking>';
const xml = (mebibytes: number, more = ''): string =>
  `<domain id='1'><name>x</name><memory unit='MiB'>${mebibytes}</memory>${more}</domain>`;

interface HostState {
  totalMiB?: number;
  poolMiB?: number;
  /** The output of `xl info`, on a Xen host. */
  xen?: string;
  /** The running guests, or undefined if libvirt does not respond. */
  running?: Readonly<Record<string, string>> | undefined;
  stored?: string;
  live?: string;
}

/** A host that manages the guest `web`, whose `memory` attribute is 100. */
function meter(host: HostState) {
  const resources = [
    { ...RESOURCE_DEFAULTS, type: 'vm', name: 'web', id: 'vm:web', attributes: { memory: '100' } },
  ];
  const guests = guestsOf({ services: [serviceConfig({ name: 'web', resources })] });
  const files: Record<string, string | undefined> = {
    '/proc/meminfo': `MemTotal: ${(host.totalMiB ?? 0) * 1024} kB\nHugetlb: ${(host.poolMiB ?? 0) * 1024} kB\n`,
    '/proc/xen/capabilities': host.xen && 'control_d',
  };
  const ports = virshPorts(async ({ file, args }) => {
    const done = (stdout = '') => ({ kind: 'exited', code: 0, stdout, stderr: '' }) as const;
    if (file === 'xl') return done(host.xen);
    if (host.running === undefined) return { kind: 'not-started', reason: 'virsh is not installed' };
    return done(
      args.includes('list') ? Object.keys(host.running).join('\n') : host.running[args.at(-1) ?? ''],
    );
  });
  const model = createLibvirtModel({ ...ports, files: {} } as never);
  const measure = createMemoryMeter({
    ports: { ...ports, files: { read: async (path) => Buffer.from(files[path] ?? '') } },
    stored: async () => host.stored,
    model: host.live ? { ...model, guests: () => new Map([['web', { live: host.live }]]) } : model,
  });
  return () => measure(guests);
}

const XEN = 'total_memory : 65536\nfree_memory : 100\nxen_commandline :';

test.each<[string, HostState, number | undefined]>([
  ['a large host', { totalMiB: 65_536 }, 62_976],
  ['a small host', { totalMiB: 512 }, 384],
  ['an unknown host', {}, undefined],
  ['a host with an unmanaged guest', { totalMiB: 512, running: { web: xml(64), other: xml(128) } }, 256],
  ['a host with huge pages', { totalMiB: 512, poolMiB: 128, running: { other: xml(128, HUGE) } }, 256],
  ['Xen with a fixed dom0', { totalMiB: 4096, xen: `${XEN} dom0_mem=4G` }, 60_416],
  ['Xen with a ballooned dom0', { totalMiB: 30_000, xen: XEN, running: { 'Domain-0': xml(30_000) } }, 62_976],
])('the capacity of %s', async (_, host, capacity) => {
  expect((await meter(host)()).capacityMiB).toBe(capacity);
});

test.each<[string, HostState, number]>([
  ['its attribute', {}, 100],
  ['its local definition', { running: { web: xml(200) } }, 200],
  ['its stored definition', { running: { web: xml(200) }, stored: xml(300) }, 300],
  ['its running instance, if that is larger', { stored: xml(300), live: xml(400) }, 400],
])('the size of a guest comes from %s', async (_, host, need) => {
  expect((await meter(host)()).needs).toEqual({ 'service:web': need });
});

test('the figures do not change while libvirt does not respond', async () => {
  const host: HostState = { totalMiB: 512, running: { web: xml(64, HUGE), other: xml(128) } };
  const measure = meter(host);
  const before = await measure();
  expect(before.hugePageNeeds).toEqual({ 'service:web': 64 });
  host.running = undefined;
  expect(await measure()).toEqual(before);
});
