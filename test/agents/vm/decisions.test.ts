/** Logic of the `vm` agent that needs no libvirt: attributes, migration routes and /proc. */
import { describe, expect, it } from 'vitest';
import { reviewGuest } from '#src/agents/vm/attributes.ts';
import { driverOf } from '#src/agents/vm/driver.ts';
import { migrateArguments, routesTo } from '#src/agents/vm/migrate-command.ts';
import { findQemu, livingQemu } from '#src/agents/vm/qemu-process.ts';
import { guestSettings, hypervisorUri, migrationSettings } from '#src/agents/vm/settings.ts';
import { createVmAgent } from '#src/agents/vm/vm.ts';
import type { Files } from '#src/base/ports.ts';

type Attributes = Readonly<Record<string, string>>;

describe('attributes', () => {
  it.each([
    [{ migrate: 'live', hypervisor: 'xen', use_virsh: '1', migration_uri: 'qemu+ssh://%s/system' }, []],
    [{ name: '12' }, ['virsh would interpret the name "12" as a domain ID or UUID']],
    [{ use_virsh: '0' }, ['use_virsh="0" selects xm, which no longer exists']],
    [
      { migration_uri: 'qemu+ssh://n2/system' },
      ['migration_uri="qemu+ssh://n2/system" uses the same host for every target'],
    ],
    [
      { migration_uri: 'xenmigr://%s/' },
      ['migration_uri="xenmigr://%s/" is not a libvirt connection URI, so every migration would fail'],
    ],
    [{ migration_mapping: 'n1:a, n2:[::1]' }, []],
    [{ migration_mapping: 'n1:a,n2' }, ['"n2" is not in the form NODE:HOST']],
    [{ tunnelled: 'yes', postcopy: '1' }, ['postcopy cannot be combined with tunnelled']],
    [{ migrate_bandwidth: '-3' }, ['migrate_bandwidth must be a positive number of MiB/s']],
    [
      { hypervisor: 'xen', migrate_bandwidth: '400', auto_converge: 'no' },
      ['migrate_bandwidth has no effect: Xen has no bandwidth limit'],
    ],
    [
      { hypervisor_uri: 'xen:///', postcopy: 'yes' },
      ['postcopy has no effect: Xen does not support post-copy'],
    ],
    [{ hypervisor: 'qemu', migrate_bandwidth: '400', postcopy: 'yes' }, []],
  ] as const)('%j', (attributes, messages) => {
    expect(reviewGuest(attributes).map(({ message }) => message)).toEqual(messages);
  });

  it('accepts rgmanager attributes', () => {
    expect(guestSettings({ path: '/a::/b/', snapshot: '/s/', status_program: '0', no_kill: '1' })).toEqual({
      xmlfile: undefined,
      path: ['/a', '/b/'],
      snapshot: '/s',
      statusProgram: undefined,
      noKill: true,
      announces: true,
      staysOff: false,
      shutdownTimeout: 120_000,
      memoryMiB: undefined,
    });
    expect(['auto', 'qemu', 'xen'].map((hypervisor) => hypervisorUri({ hypervisor }))).toEqual([
      undefined,
      'qemu:///system',
      'xen:///',
    ]);
    expect(hypervisorUri({ hypervisor: 'xen', hypervisor_uri: 'test:///default' })).toBe('test:///default');
  });

  it('the stop timeout covers the shutdown, the destroy and saving the memory', async () => {
    const stopTimeout = async (attributes: Attributes): Promise<number | undefined> => {
      const agent = createVmAgent();
      const operation = { resource: { type: 'vm', name: 'g', attributes } } as Parameters<
        typeof agent.start
      >[0];
      return (await agent.timingOf?.(operation))?.stopTimeout;
    };
    expect(await stopTimeout({})).toBe(165_000);
    expect(await stopTimeout({ shutdown_timeout: '5m' })).toBe(345_000);
    expect(await stopTimeout({ snapshot: '/s' })).toBe(765_000);
  });
});

describe('migration routes', () => {
  const QEMU = driverOf('qemu:///system');
  const target = { nodeName: 'n2', addresses: ['10.0.0.2', 'fd00::2'] };
  it.each([
    [
      {},
      [
        'qemu+ssh://10.0.0.2/system?no_tty=1 tcp://10.0.0.2',
        'qemu+ssh://[fd00::2]/system?no_tty=1 tcp://[fd00::2]',
      ],
    ],
    [
      { migrate_transport: 'tls', tunnelled: 'yes' },
      ['qemu+tls://10.0.0.2/system -', 'qemu+tls://[fd00::2]/system -'],
    ],
    [{ migration_mapping: 'n1:m1, n2:m2' }, ['qemu+ssh://m2/system?no_tty=1 tcp://m2']],
    [{ migration_uri: 'qemu+ssh://admin@%s/system' }, ['qemu+ssh://admin@n2/system -']],
    [{ migration_uri: 'qemu://%s/system', migration_mapping: 'n2:m2' }, ['qemu://m2/system tcp://m2']],
  ] as const)('%j', (attributes, routes) => {
    const found = routesTo(target, migrationSettings(attributes, QEMU), QEMU);
    expect(found.map(({ uri, data }) => `${uri} ${data ?? '-'}`)).toEqual(routes);
  });

  const line = (attributes: Attributes, driver = QEMU): string => {
    const settings = migrationSettings({ migrate_transport: 'tcp', ...attributes }, driver);
    const [route] = routesTo(target, settings, driver);
    return route === undefined ? '' : migrateArguments('g', route, settings).join(' ');
  };

  it('become a virsh command line', () => {
    const end = '--domain g --desturi qemu+tcp://10.0.0.2/system';
    expect(line({})).toBe(
      `migrate --p2p --persistent --live --auto-converge --suspend ${end} --migrateuri tcp://10.0.0.2`,
    );
    expect(line({ migrate: 'pause' })).toBe(
      `migrate --p2p --persistent --suspend ${end} --migrateuri tcp://10.0.0.2`,
    );
    expect(line({ tunnelled: '1', migrate_unsafe: '1', migrate_bandwidth: '50', auto_converge: 'no' })).toBe(
      `migrate --p2p --persistent --live --tunnelled --unsafe --suspend --bandwidth 50 ${end}`,
    );
    expect(line({ migrate_options: '--unsafe --tunnelled --compressed' })).toBe(
      `migrate --p2p --persistent --live --tunnelled --unsafe --auto-converge --suspend ${end}`,
    );
    expect(line({ postcopy: '1', migrate_bandwidth: '50' })).toBe(
      `migrate --p2p --persistent --live --auto-converge --postcopy --bandwidth 1 --postcopy-bandwidth 50 ${end} --migrateuri tcp://10.0.0.2`,
    );
    // Xen rejects a migration with an unsupported option.
    const all = { migrate_unsafe: '1', migrate_bandwidth: '50', postcopy: '1', auto_converge: '1' };
    expect(line(all, driverOf('xen:///'))).toBe(
      'migrate --p2p --persistent --live --suspend --domain g --desturi xen+tcp://10.0.0.2/ --migrateuri tcp://10.0.0.2',
    );
  });
});

describe('/proc', () => {
  /** Maps each PID to the process name, followed by its command line. */
  function proc(processes: Readonly<Record<string, readonly [string, ...string[]]>>) {
    const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
    return {
      list: async () => ['cpuinfo', ...Object.keys(processes)],
      read: async (path: string) => {
        const [, , pid = '', file] = path.split('/');
        const [name, ...args] = processes[pid] ?? [''];
        if (processes[pid] === undefined) return undefined;
        return bytes(file === 'comm' ? `${name}\n` : args.map((word) => `${word}\0`).join(''));
      },
    };
  }
  const clock = { now: () => 0 };
  const QEMU = (name: string) =>
    [
      'qemu-system-x86',
      '/usr/bin/qemu-system-x86_64',
      '-name',
      `guest=${name},debug-threads=on`,
      '-S',
    ] as const;

  it.each([
    ['its QEMU', { 7: ['init', 'init'], 92: QEMU('g1') }, { kind: 'lives', pid: 92 }],
    [
      'its QEMU, next to libvirt',
      { 5: ['libvirtd', '/usr/sbin/libvirtd'], 92: QEMU('g1') },
      { kind: 'lives', pid: 92 },
    ],
    ['that of another guest', { 92: QEMU('g10'), 93: ['sh', 'sh', '-c', 'guest=g1,'] }, { kind: 'gone' }],
    ['a thread of the kernel', { 8: ['kvm-nx-lpage-re'] }, { kind: 'gone' }],
    ['libvirt', { 5: ['libvirtd', '/usr/sbin/libvirtd'] }, { kind: 'unclear' }],
    ['a child that libvirt has just made', { 6: ['rpc-worker', '/usr/sbin/virtqemud'] }, { kind: 'unclear' }],
    ['a QEMU that is ending', { 92: ['qemu-system-x86'] }, { kind: 'unclear' }],
    ['nothing, because it cannot be read', {}, { kind: 'unclear' }],
  ] as const)('shows %s', async (_what, processes, trace) => {
    const files =
      Object.keys(processes).length === 0 ? { ...proc({}), list: async () => [] } : proc(processes);
    expect(await findQemu({ files, clock }, 'g1')).toMatchObject(trace);
    expect(await livingQemu({ files, clock }, 'g1')).toBe('pid' in trace ? trace.pid : undefined);
  });

  it.each([
    ['kthreadd', undefined],
    ['sh', 92],
  ])('skips the children of PID 2 only if they are kernel threads (%s)', async (program, child) => {
    const base = proc({ 2: [program], 9: QEMU('g2'), 92: QEMU('g1') });
    const read: Files['read'] = async (path) =>
      path.endsWith('/children') ? Buffer.from('3 92 ') : base.read(path);
    expect(await livingQemu({ files: { ...base, read }, clock }, 'g1')).toBe(child);
    expect(await livingQemu({ files: { ...base, read }, clock }, 'g2')).toBe(9);
  });

  it('is read twice for thirty concurrent queries, and no result predates its query', async () => {
    const processes: Record<number, readonly [string, ...string[]]> = { 7: ['init', 'init'] };
    let lists = 0;
    const files: Pick<Files, 'read' | 'list'> = {
      read: (path) => proc(processes).read(path),
      list() {
        lists += 1;
        return proc(processes).list();
      },
    };
    const first = livingQemu({ files, clock }, 'g0');
    processes[92] = QEMU('g7');
    const others = Array.from({ length: 29 }, (_, index) => livingQemu({ files, clock }, `g${index + 1}`));
    const found = await Promise.all([first, ...others]);
    expect([found.indexOf(92), found.filter(Boolean).length, lists]).toEqual([7, 1, 2]);
  });

  it('reads a process again only if it may have become or ceased to be that QEMU', async () => {
    let now = 0;
    const processes: Record<number, readonly [string, ...string[]]> = {
      6: ['rpc-worker', '/usr/sbin/virtqemud'],
      7: ['init', 'init'],
      92: QEMU('g2'),
    };
    const reads: string[] = [];
    const read: Files['read'] = (path) => {
      reads.push(path);
      return proc(processes).read(path);
    };
    const ports = { files: { read, list: () => proc(processes).list() }, clock: { now: () => now } };
    expect(await livingQemu(ports, 'g1')).toBeUndefined();
    Object.assign(processes, { 6: QEMU('g1'), 92: ['qemu-system-x86'], 93: QEMU('g3') });
    const found = await Promise.all(['g1', 'g2', 'g3'].map((guest) => livingQemu(ports, guest)));
    expect(found).toEqual([6, undefined, 93]);
    expect(reads.filter((path) => path === '/proc/7/cmdline')).toHaveLength(1);
    processes[7] = QEMU('g4');
    now = 2_000;
    expect(await livingQemu(ports, 'g4')).toBe(7);
  });
});
