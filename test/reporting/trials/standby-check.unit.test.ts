/** What the standby checks and when, and what it publishes. libvirt, the host and the trial starts are fakes. */

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { invoke } from '#src/api/operation.ts';
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { Command, CommandOutcome } from '#src/base/ports.ts';
import { createStandbyInputs } from '#src/cluster/guests/standby-inputs.ts';
import { createStandbyResults } from '#src/cluster/guests/standby-results.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { lastTrials, TRIALS } from '#src/cluster/ledger/trial-records.ts';
import { type PartName, remote } from '#src/cluster/reporter/contract.ts';
import { actionsOf } from '#src/cluster/wiring/actions.ts';
import { error, warning } from '#src/preflight/guests/findings.ts';
import type { Part } from '#src/reporting/part.ts';
import { createTrials } from '#src/reporting/trials/part.ts';
import type { TrialVerdict, trialStart } from '#src/reporting/trials/trial-start.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { publisherOf } from '#test/cluster/support/publisher.ts';
import { view } from '#test/membership/support/samples.ts';
import { pretend } from '#test/preflight/pretended-host.ts';
import { entry } from '#test/resources/service-samples.ts';

const MINUTE = 60_000;
const EMULATOR = '/usr/bin/qemu-system-x86_64';
const XML = `<domain type='kvm'><name>g</name><devices><emulator>${EMULATOR}</emulator>
  <disk type='file' device='cdrom'><source file='/iso/tools.iso'/><target dev='hdc'/></disk>
  <disk type='file' device='disk'><source file='/mnt/g/root.img'/><target dev='vda'/></disk>
  <interface type='bridge'><source bridge='br0'/></interface>
</devices></domain>`;
const withDevice = (device: string): string => XML.replace('</devices>', `${device}$&`);
const PROVEN: TrialVerdict = { kind: 'proven', omitted: [] };
const FAILED: TrialVerdict = { kind: 'failed', findings: [error('no such machine type', '')] };
const SILENT = { isSilent: true };
const VIEW = view(1, 1, 1, 2);

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/** Node 2 is the standby of all guests. Their trials take one second. */
function standby({
  xml = XML,
  count = 1,
  starts = true,
  trialInterval = undefined as number | undefined,
} = {}) {
  const guests = Array.from({ length: count }, (_, index) => (index === 0 ? 'g' : `g${index}`));
  const paths: Record<string, 'file' | 'directory' | 'other'> = {
    '/dev/lun': 'other',
    '/iso/tools.iso': 'file',
    '/sys/class/net/br0': 'directory',
    '/run/libvirtd.pid': 'file',
    '/run/virtlogd.pid': 'file',
    '/etc/libvirt/nwfilter': 'directory',
    [EMULATOR]: 'file',
  };
  const host = {
    paths,
    changed: {} as Record<string, number>,
    prints: { lsblk: '8:16 1024 0x5' },
    hangs: [] as string[],
    readOnly: '0',
    texts: { '/proc/net/tcp': '' } as Record<string, string>,
    verdict: PROVEN as TrialVerdict,
    running: new Map<string, string>(),
    autostart: '',
    local: undefined as string | undefined,
    isPolled: true,
    /** The outcome of every call while libvirt is faulty. */
    libvirt: undefined as CommandOutcome | undefined,
    enabled: [] as readonly string[],
    devices: [] as readonly GuestFinding[],
  };
  const seen = {
    trials: 0,
    active: 0,
    mostActive: 0,
    canceled: 0,
    reports: 0,
    requests: 0,
    sweeps: [] as (() => boolean)[],
  };
  const ledger = new Map<string, { value: unknown }>();
  const findings = new Map<string, readonly GuestFinding[]>();
  const services = guests.map((name) => {
    const children = [{ type: 'vm', name, attributes: {}, children: [] }];
    const mount = { type: 'fs', name, attributes: { device: '/dev/sdb', mountpoint: '/mnt/g' }, children };
    return { id: `service:${name}`, depend: [], resources: [mount] };
  });
  let config = {
    services: [...services, { id: 'service:other', depend: [], resources: [] }],
    domains: [],
    nodes: [
      { id: 1, name: 'n1' },
      { id: 2, name: 'n2' },
    ],
    trialInterval,
  };
  const ports = {
    commands: {
      run: async (command: Command) =>
        command.file === 'virsh'
          ? (host.libvirt ?? {
              kind: 'exited',
              code: 0,
              stdout: command.args.includes('--autostart') ? host.autostart : '',
              stderr: '',
            })
          : pretend(host).commands.run(command),
      dial(_path: string, _receive: unknown, ended: (how: string) => void) {
        queueMicrotask(() => ended('no socket'));
        return { send() {}, end() {} };
      },
    },
    clock: {
      now: Date.now,
      wall: Date.now,
      after(delay: number, run: () => void) {
        const timer = setTimeout(run, delay);
        return () => clearTimeout(timer);
      },
    },
    files: {
      stat: async (path: string) =>
        host.enabled.find((unit) => path.endsWith(`.wants/${unit}`)) ??
        (paths[path] && { kind: paths[path], size: 1, changed: host.changed[path] }),
      read: async (path: string) => {
        const text = path.endsWith('/ro') ? host.readOnly : host.texts[path];
        return text === undefined ? undefined : Buffer.from(`${text}\n`);
      },
      list: async () => [],
    },
  };
  const read = createStandbyInputs({
    ledger: () => ledger as never,
    store: { read: async () => xml },
    devices: { refresh: async () => true, findings: async () => host.devices },
  });
  function received(key: string, json: string): void {
    seen.reports += 1;
    ledger.set(key, { value: JSON.parse(json) });
  }
  async function inputs(names: readonly string[]) {
    while (!host.isPolled) await new Promise((resolve) => setTimeout(resolve, 1_000));
    return read(names);
  }
  const results = createStandbyResults({
    self: VIEW.members[1] as never,
    config: () => config as never,
    ledger: () => ledger as never,
    clock: ports.clock,
    sweep: async (mayRetry) => void seen.sweeps.push(mayRetry),
    checked(unfit) {
      findings.clear();
      for (const one of unfit) findings.set(one.guest, one.findings);
    },
    publisher: publisherOf(2, ports.clock, received, () => ledger as never),
  });
  const trial: typeof trialStart = async (_ports, _uri, _definition, _provided, cancel) => {
    seen.trials += 1;
    seen.active += 1;
    seen.mostActive = Math.max(seen.mostActive, seen.active);
    await new Promise((resolve) => {
      setTimeout(resolve, 1_000);
      cancel?.addEventListener('abort', resolve);
    });
    seen.active -= 1;
    if (cancel?.aborted !== true) return host.verdict;
    seen.canceled += 1;
    return { kind: 'inconclusive', why: 'canceled' };
  };
  const parts = {
    guests: { standbyInputs: inputs, standbyResults: results },
    node: { drbd: {} },
    configManager: {},
    watches: { publishWarnings: async () => {} },
  };
  const actions = (name: PartName) => actionsOf(name, parts as never, undefined);
  const context = {
    self: 2,
    hasLibvirt: true,
    ports,
    clock: ports.clock,
    config: () => config,
    nodeName: String,
    rpc: () => ({ ask: async () => ({}) }),
    state: {
      committed: ledger,
      view: VIEW,
      leaving: false,
      get guests() {
        const silent = host.libvirt === undefined ? [] : guests.map((guest) => [guest, SILENT] as const);
        return new Map<string, object>([
          ...(host.local === undefined ? [] : [['g', { definition: host.local }] as const]),
          ...silent,
          ...[...host.running].map(([name, live]) => [name, { live }] as const),
        ]);
      },
    },
    core: remote(async (action, args) => {
      seen.requests += 1;
      return structuredClone(await invoke(actions('trials'), action, structuredClone(args)));
    }),
  };
  let part: Part<'trials'> | undefined;
  function start(): void {
    part = createTrials(context as never, trial);
    part.start?.();
  }
  function fail(): void {
    part?.stop?.();
    results.withdraw();
  }
  function keepServices(number: number): void {
    config = { ...config, services: services.slice(0, number) };
    results.follow();
  }
  function put(key: string, value: unknown): void {
    ledger.set(key, { value });
    results.follow();
    part?.follow?.();
  }
  const service = (name: string, fields: Partial<ServiceEntry>): void =>
    put(`service:${name}`, { ...entry('stopped'), state: 'started', owner: 1, ...fields });
  for (const guest of guests) {
    put(guestKey(guest), { digest: 'd' });
    service(guest, {});
  }
  put(TRIALS.key(1), { incarnation: VIEW.members[0]?.incarnation, guests: [] });
  results.start();
  if (starts) start();

  async function poll(): Promise<void> {
    part?.follow?.();
    await vi.advanceTimersByTimeAsync(5_000);
  }
  const published = () => lastTrials(ledger as never, 2)?.guests ?? [];
  /** Returns the published state of the first guest with its findings. */
  async function after(time = 30_000): Promise<string> {
    for (let passed = 0; passed < time; passed += 30_000) {
      await poll();
      await vi.advanceTimersByTimeAsync(25_000);
    }
    return [published()[0]?.state, ...(findings.get('g') ?? []).map(({ text }) => text)].join(': ');
  }
  return {
    part: () => part,
    start,
    fail,
    keepServices,
    actions,
    host,
    seen,
    put,
    service,
    poll,
    after,
    published,
    findings,
  };
}

test('an unchanged guest is tried once, and a missing path needs no trial', async () => {
  const { host, seen, after } = standby();
  expect(await after(30 * MINUTE)).toBe('proven');
  expect(seen.trials).toBe(1);
  for (const [path, text] of [
    ['/iso/tools.iso', 'disk hdc: /iso/tools.iso does not exist'],
    ['/sys/class/net/br0', 'bridge br0 does not exist'],
  ] as const) {
    const before = seen.trials;
    const kind = host.paths[path] ?? 'file';
    Reflect.deleteProperty(host.paths, path);
    expect(await after()).toBe(`failed: ${text}`);
    expect(seen.trials).toBe(before);
    host.paths[path] = kind;
    expect(await after()).toBe('proven');
  }
});

test.each([
  EMULATOR,
  '/run/libvirtd.pid',
  '/run/virtlogd.pid',
  '/etc/libvirt/nwfilter',
  '/etc/libvirt/hooks/qemu',
  '/usr/lib/x86_64-linux-gnu',
  '/etc/ld.so.cache',
])('a change of %s causes a trial', async (path) => {
  const { host, after } = standby();
  host.paths[path] ??= 'file';
  await after();
  host.verdict = FAILED;
  expect(await after()).toBe('proven');
  host.changed[path] = 1;
  expect(await after()).toBe('failed: no such machine type');
});

test('a guest that failed to start here keeps its finding through a retry, and needs no sweep to lose it', async () => {
  const { host, service, after } = standby();
  const failedOn = [{ node: 2, at: 0, why: 'no bridge', atStart: true }] as const;
  Reflect.deleteProperty(host.paths, '/sys/class/net/br0');
  for (const state of ['stopped', 'starting', 'stopping', 'stopped'] as const) {
    service('g', { state, owner: state === 'stopped' ? 0 : 2, failedOn });
    expect(await after()).toBe('failed: bridge br0 does not exist');
  }
  host.paths['/sys/class/net/br0'] = 'directory';
  await vi.advanceTimersByTimeAsync(21_000);
  expect(await after(0)).not.toContain('br0');
});

test('a new definition is pending until its own trial has passed', async () => {
  const { host, put, after } = standby();
  await after();
  host.isPolled = false;
  put(guestKey('g'), { digest: 'new' });
  expect(await after()).toBe('pending');
  host.isPolled = true;
  expect(await after()).toBe('proven');
});

test('thirty failing guests cause few trials, and their common repair is found for all of them', async () => {
  const { host, seen, after, published } = standby({ count: 30 });
  host.verdict = FAILED;
  await after(MINUTE);
  const before = seen.trials;
  await after(10 * MINUTE);
  expect(seen.trials - before).toBeLessThanOrEqual(20);
  host.verdict = PROVEN;
  await after(1.5 * MINUTE);
  expect(published().filter(({ state }) => state === 'proven')).toHaveLength(30);
  expect(seen.mostActive).toBe(1);
});

test('periodic trials are spread out, and need far fewer reports', async () => {
  const { host, seen, after } = standby({ count: 30, trialInterval: 30 * MINUTE });
  await after(32 * MINUTE);
  expect(seen.trials).toBeLessThan(36);
  const { reports } = seen;
  await after(20 * MINUTE);
  expect(seen.trials).toBe(60);
  expect(seen.reports - reports).toBeLessThanOrEqual(1);
  host.verdict = FAILED;
  expect(await after(10 * MINUTE)).toContain('failed');
});

test.each([
  ['a start here', 'service:other', { ...entry('stopped'), state: 'starting', owner: 2 }],
  [
    'a migration to this host',
    'service:other',
    {
      ...entry('stopped'),
      state: 'migrating',
      owner: 1,
      migration: { to: 2, by: 'picket', since: 0, why: '' },
    },
  ],
  ['a lost node', 'node:1', { standing: 'lost' }],
  ['maintenance', 'maintenance', { on: true, who: 'root', since: 0 }],
])('%s cancels a trial immediately, and postpones the next one', async (_, key, value) => {
  const { seen, put, poll, after } = standby();
  await poll();
  await vi.advanceTimersByTimeAsync(100);
  put(key, value);
  await vi.advanceTimersByTimeAsync(0);
  expect(seen).toMatchObject({ canceled: 1, active: 0 });
  expect(await after(5 * MINUTE)).toBe('pending');
  expect(seen.trials).toBe(1);
  put(key, undefined);
  expect(await after()).toBe('proven');
});

type Standby = ReturnType<typeof standby>;

test.each<readonly [string, (given: Standby) => unknown, string]>([
  ['hung storage', ({ host }) => host.hangs.push('sh'), 'the storage of /iso/tools.iso does not respond'],
  [
    'a check that no longer runs',
    ({ host }) => Object.assign(host, { isPolled: false }),
    'the checks of the guests have stalled',
  ],
  [
    'a silent libvirt',
    ({ host }) => Object.assign(host, { libvirt: { kind: 'timed-out', stdout: '', stderr: '' } }),
    'libvirt does not respond',
  ],
  [
    'a trial without an answer',
    ({ host }) =>
      Object.assign(host, {
        verdict: { kind: 'inconclusive', why: 'timed out' },
        changed: { [EMULATOR]: 1 },
      }),
    'a trial start was inconclusive: timed out',
  ],
])('%s makes a proven guest unknown', async (_, inject, cause) => {
  const given = standby();
  await given.after();
  inject(given);
  expect(await given.after(MINUTE)).toBe(`unknown: ${cause}`);
  expect(given.findings.get('g')?.[0]?.unknown).toBe(true);
  Object.assign(given.host, { hangs: [], libvirt: undefined, isPolled: true, verdict: PROVEN });
  expect(await given.after(3 * MINUTE)).toBe('proven');
});

test.each([
  ['refutes a failed start that it has reproduced', FAILED, 7],
  ['does not refute a failed start whose cause it cannot detect', PROVEN, undefined],
])('a trial %s', async (_, verdict, reproduced) => {
  const { host, seen, service, after, published } = standby();
  await after();
  host.verdict = verdict;
  service('g', { failedOn: [{ node: 2, at: 7, why: 'refused', atStart: true }] });
  await after();
  expect(seen.trials).toBeGreaterThan(1);
  // A later fault is unrelated to that start.
  Object.assign(host, { verdict: FAILED, changed: { [EMULATOR]: 1 } });
  await after();
  host.verdict = PROVEN;
  expect(await after(MINUTE)).toBe('proven');
  expect(published()[0]?.reproduced).toBe(reproduced);
});

test('a failed migration makes the guest pending until a new trial has passed', async () => {
  const { host, seen, service, after } = standby();
  await after();
  host.isPolled = false;
  service('g', { notTo: [{ node: 2, at: 7, why: 'refused' }] });
  expect(await after()).toBe('pending');
  host.isPolled = true;
  expect(await after()).toBe('proven');
  expect(seen.trials).toBe(2);
});

test('the trial of doctor corrects the result in both directions', async () => {
  const { part, host, after, findings } = standby();
  await after();
  for (const verdict of [FAILED, PROVEN]) {
    host.verdict = verdict;
    const done = part()?.methods.fits({ guests: [{ definition: XML, runningCpu: '', drbd: [], peers: [] }] });
    await vi.advanceTimersByTimeAsync(1_100);
    await done;
    expect(findings.get('g') ?? []).toHaveLength(verdict === FAILED ? 1 : 0);
  }
});

const withUuid = (uuid: string): string => XML.replace('</name>', `$&<uuid>${uuid}</uuid>`);
const NO_LIBVIRT = {
  kind: 'exited',
  code: 1,
  stdout: '',
  stderr: 'error: failed to connect to the hypervisor',
};

test.each([
  { owner: 1, text: 'another disk', fault: { devices: [error('another disk', '')] } },
  { owner: 2, text: 'another disk', fault: { devices: [error('another disk', '')] } },
  { owner: 1, text: 'has the same name', fault: { local: withUuid('2') } },
  { owner: 1, text: 'libvirt is not running', fault: { libvirt: NO_LIBVIRT } },
  { owner: 2, text: 'libvirt is not running', fault: { libvirt: NO_LIBVIRT } },
  { owner: 2, text: 'autostart is enabled for g', fault: { autostart: 'g\nunmanaged\n' } },
])(
  '"$text" is published with and without doctor, until the repair (owner $owner)',
  async ({ owner, text, fault }) => {
    const { part, host, service, poll, after, findings } = standby({ xml: withUuid('1') });
    const healthy = { ...host };
    const shown = (): string =>
      [
        ...(findings.get('g') ?? []).map(({ text }) => text),
        ...(part()?.warnings?.() ?? []).map((one) => one.text),
      ].join();
    async function doctor(): Promise<void> {
      if ('local' in fault) await poll();
      const done = part()?.methods.fits({
        guests: [{ definition: XML, runningCpu: '', drbd: ['r0'], peers: [] }],
      });
      await vi.advanceTimersByTimeAsync(1_100);
      for (const one of (await done)?.guests[0]?.findings ?? [])
        if (one.severity === 'error') expect(shown()).toContain(one.text);
    }
    service('g', { owner });
    await after();
    for (const detect of [doctor, () => after(6 * MINUTE)]) {
      Object.assign(host, fault);
      await detect();
      expect(shown()).toContain(text);
      Object.assign(host, healthy);
      await detect();
      expect(shown()).toBe('');
    }
  },
);

const WITH_LUN = withDevice(
  "<disk type='block' device='disk'><source dev='/dev/lun'/><target dev='vdb'/></disk>",
);

test.each([
  ['lsblk', WITH_LUN, '/dev/lun'],
  ['ip', withDevice("<graphics type='vnc' listen='10.0.0.1'/>"), "the console's address"],
  ['findmnt', XML.replace("device='cdrom'", "device='disk'"), 'the file system of /iso/tools.iso'],
])('a guest is unknown if %s does not respond', async (program, xml, what) => {
  const { host, after } = standby({ xml });
  host.hangs.push(program);
  expect(await after(2 * MINUTE)).toContain(`unknown: cannot check ${what}: `);
});

test('a guest is unknown while the ports of the host cannot be read', async () => {
  const { host, after } = standby({ xml: withDevice("<graphics type='vnc' port='5900'/>") });
  expect(await after()).toBe('proven');
  host.texts = {};
  expect(await after(1.5 * MINUTE)).toMatch(/^unknown: cannot check the TCP ports/);
  host.texts = { '/proc/net/tcp': '' };
  expect(await after()).toBe('proven');
});

test('a block device that becomes read-only is found in the next round, and so is its repair', async () => {
  const { host, after } = standby({ xml: WITH_LUN });
  await after();
  host.readOnly = '1';
  expect(await after()).toBe('failed: disk vdb: /dev/lun is read-only');
  host.readOnly = '0';
  expect(await after()).toBe('proven');
});

test('a DRBD device that becomes Secondary causes neither a finding nor a trial', async () => {
  const { host, seen, after } = standby({ xml: WITH_LUN });
  host.prints.lsblk = '147:0 1024';
  await after();
  host.readOnly = '1';
  expect(await after()).toBe('proven');
  expect(seen.trials).toBe(1);
});

test('a port that a guest on the standby uses is a fault until that guest stops', async () => {
  const { host, after } = standby({ xml: withDevice("<graphics type='vnc' port='5900' autoport='no'/>") });
  host.running.set(
    'h',
    "<domain id='1'><devices><graphics type='vnc' port='5900' autoport='yes'/></devices></domain>",
  );
  expect(await after()).toBe('failed: TCP port 5900 is in use by guest h');
  host.running.clear();
  expect(await after()).toBe('proven');
});

test('the huge pages must suffice for the guests of both hosts', async () => {
  const { host, put, service, after } = standby();
  const needs = { 'service:g': 2048, 'service:other': 2048 };
  put('memory:2', { capacityMiB: 65536, hugePagesMiB: 3072, needs, hugePageNeeds: needs });
  expect(await after()).toBe('proven');
  service('other', { owner: 2 });
  expect(await after()).toBe('failed: the guests need 4 GiB of huge pages together, but the pool has 3 GiB');
  host.paths['/etc/libvirt/hooks/qemu'] = 'file';
  expect(await after()).toBe('proven');
});

test('the paths are inspected again as soon as the storage is reported to work', async () => {
  const { host, put, after } = standby();
  await after();
  host.hangs = ['sh'];
  put('health:2', {
    boot: 'b',
    checks: {},
    storage: [{ name: '/iso', why: 'it hangs', since: 0, services: [], writers: [], hangs: true }],
  });
  expect(await after(MINUTE)).toMatch(/^unknown/);
  host.hangs = [];
  put('health:2', { boot: 'b', checks: {} });
  expect(await after()).toBe('proven');
});

test('the parts that a trial omits are published', async () => {
  const { host, after, published } = standby();
  host.verdict = { kind: 'proven', omitted: ['<shmem>'] };
  await after();
  expect(published()).toMatchObject([{ state: 'proven', omitted: ['<shmem>'] }]);
});

test.each([
  [[], 'libvirtd'],
  [['libvirtd-tcp.socket'], 'libvirtd-tcp.socket libvirtd'],
  [['virtqemud.socket', 'virtproxyd-tls.socket'], 'virtproxyd-tls.socket virtqemud'],
])('the command that starts libvirt includes the enabled migration sockets of %j', async (enabled, units) => {
  const { host, after, findings } = standby();
  await after();
  host.enabled = enabled;
  host.libvirt = {
    kind: 'exited',
    code: 1,
    stdout: '',
    stderr: 'error: failed to connect to the hypervisor',
  };
  expect(await after(MINUTE)).toBe('failed: libvirt is not running');
  expect(findings.get('g')?.[0]?.fix).toBe(`run on this host: systemctl start ${units}`);
});

test('state that a guest would lose is a warning while this node is its standby', async () => {
  const { part, host, service, after } = standby();
  host.devices = [warning('start', 'another directory', '')];
  expect(await after()).toBe('proven');
  expect(part()?.warnings?.()).toMatchObject([{ code: 'guest.host-unfit' }]);
  service('g', { owner: 2 });
  await after();
  expect(part()?.warnings?.()).toEqual([]);
});

const STOPPED = 'unknown: the checks of the guests are not running';

test.each([PROVEN, FAILED])('a $kind guest is unknown while the part is stopped', async (verdict) => {
  const { host, seen, start, fail, after, findings } = standby();
  host.verdict = verdict;
  const before = await after();
  seen.sweeps = [];
  fail();
  expect(await after(0)).toBe(STOPPED);
  expect(findings.get('g')).toMatchObject([{ unknown: true }]);
  expect(await after(5 * MINUTE)).toBe(STOPPED);
  expect(seen.sweeps.map((mayRetry) => mayRetry())).toEqual([true]);
  start();
  expect(await after(0)).toBe('pending');
  expect(seen.sweeps.map((mayRetry) => mayRetry())).toEqual([false]);
  expect(await after()).toBe(before);
});

test('without a first report, the guests are unknown, including those that are added later', async () => {
  const { keepServices, after, published } = standby({ count: 2, starts: false });
  keepServices(1);
  expect(await after(MINUTE)).toBe(STOPPED);
  keepServices(2);
  expect(published().map(({ state }) => state)).toEqual(['unknown', 'unknown']);
});

test('a refuted start stays refuted after a restart of the part', async () => {
  const { host, service, start, fail, after, published } = standby();
  host.verdict = FAILED;
  service('g', { failedOn: [{ node: 2, at: 7, why: 'refused', atStart: true }] });
  await after();
  fail();
  host.verdict = PROVEN;
  await after();
  start();
  await after();
  expect(published()).toMatchObject([{ state: 'proven', reproduced: 7 }]);
});

test('the core refuses malformed results, and those of another part', async () => {
  const { actions, after } = standby();
  await after();
  expect(() => actions('trials').publishStandby({ trials: [], unfit: [{}] } as never)).toThrow('invalid');
  expect(() => actions('web').publishStandby({ trials: [], unfit: [] })).toThrow('must not');
  expect(await after()).toBe('proven');
});

test('300 guests that fail and recover together need few requests', async () => {
  const { host, seen, after, findings } = standby({
    count: 300,
    xml: withDevice("<graphics type='vnc' port='5900'/>"),
  });
  for (const devices of [[error('another disk', '')], []]) {
    host.devices = devices;
    seen.requests = 0;
    await after();
    expect(findings.size).toBe(300 * devices.length);
    expect(seen.requests).toBeLessThan(60);
  }
});
