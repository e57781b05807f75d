/** When a migration is compressed, and how a compressed one is canceled. The outputs are those of Debian 13. */
import { expect, it } from 'vitest';
import { endMigration } from '#src/agents/vm/end-migration.ts';
import { openGuest } from '#src/agents/vm/guest.ts';
import type { OperationResult } from '#src/config/agent.ts';
import { LATE, type Script, type ScriptedLibvirt, SILENCE, scriptLibvirt } from './scripted-libvirt.ts';

const versions = (libvirt: string, qemu: string): string =>
  `Compiled against library: libvirt 11.3.0\nUsing library: libvirt 11.3.0\nUsing API: QEMU 11.3.0\nRunning hypervisor: QEMU ${qemu}\nRunning against daemon: ${libvirt}\n`;
const runningQemu = (major: number): string =>
  `{"return":{"qemu":{"micro":2,"minor":0,"major":${major}},"package":""},"id":"libvirt-1"}`;
const CURRENT = versions('11.3.0', '10.0.2');
const PLAIN = '--bandwidth 101';
const COMPRESSED =
  '--bandwidth 96 --parallel --parallel-connections 1 --comp-methods zstd --available-switchover-bandwidth 96';

interface Case {
  readonly script?: Script;
  readonly attributes?: Readonly<Record<string, string>>;
  readonly megabits?: number;
  readonly cancel?: AbortSignal;
}

async function migrate({ script, attributes, megabits = 1_000, cancel }: Case = {}): Promise<{
  readonly result: OperationResult | undefined;
  /** The options of each attempt that concern the transfer. */
  readonly attempts: readonly string[];
  readonly calls: readonly string[];
}> {
  const world = scriptLibvirt(
    {
      domstate: ['running (booted)'],
      ip: ['[{"dev":"eth1"}]'],
      'qemu-monitor-command': [runningQemu(10)],
      version: [CURRENT],
      ...script,
    },
    attributes,
    cancel && { cancel },
  );
  const { agent, operation, calls } = world;
  const { files } = operation.ports;
  const read = async (path: string) =>
    path === '/sys/class/net/eth1/speed' ? new TextEncoder().encode(`${megabits}\n`) : files.read(path);
  const ports = { ...operation.ports, files: { ...files, read } };
  const target = { nodeName: 'n2', addresses: ['10.0.0.2'] };
  const result = await world.during(
    Promise.resolve(agent.migration?.migrate({ ...operation, ports }, target, () => {})),
  );
  const attempts = calls.flatMap((call) => /^migrate .*--suspend ?(.*?) ?--domain/.exec(call)?.[1] ?? []);
  return { result, attempts, calls };
}

it.each<readonly [string, Case, string]>([
  ['current versions', {}, COMPRESSED],
  ['later versions', { script: { version: [versions('12.0.0', '11.1.0')] } }, COMPRESSED],
  ['a paused guest', { attributes: { migrate: 'pause' } }, COMPRESSED],
  ['a guest that still runs on QEMU 9', { script: { 'qemu-monitor-command': [runningQemu(9)] } }, PLAIN],
  ['QEMU 9 on the target', { script: { version: [CURRENT, versions('11.3.0', '9.1.0')] } }, PLAIN],
  ['an old libvirt on the source', { script: { version: [versions('10.10.0', '10.0.0'), CURRENT] } }, PLAIN],
  ['an old libvirt on the target', { script: { version: [CURRENT, versions('11.0.0', '10.0.0')] } }, PLAIN],
  ['a target that reports no version', { script: { version: [CURRENT, SILENCE] } }, PLAIN],
  ['a tunnel', { attributes: { tunnelled: 'yes' } }, PLAIN],
  ['Xen', { attributes: { hypervisor: 'xen' } }, ''],
  ['an explicit limit', { attributes: { migrate_bandwidth: '50' } }, '--bandwidth 50'],
  ['a faster link', { megabits: 2_500 }, '--bandwidth 253'],
  ['a slower link', { megabits: 100 }, '--bandwidth 10'],
  ['an unknown speed', { megabits: -1 }, ''],
])('migrates in one attempt with %s', async (_name, given, expected) => {
  expect(await migrate(given)).toMatchObject({ result: { ok: true }, attempts: [expected] });
});

it('does not taint a guest with announce="no"', async () => {
  const { attempts, calls } = await migrate({ attributes: { announce: 'no' } });
  expect([attempts, calls.filter((call) => call.startsWith('qemu-monitor'))]).toEqual([[PLAIN], []]);
});

it('repeats a migration without compression only if QEMU lacks zstd', async () => {
  const error = `internal error: unable to execute QEMU command 'migrate-set-parameters': Parameter 'multifd-compression' does not accept value 'zstd'`;
  expect(await migrate({ script: { migrate: [{ error }, ''] } })).toMatchObject({
    result: { ok: true },
    attempts: [COMPRESSED, PLAIN],
  });
  for (const other of ['client socket is closed', "operation failed: domain 'zstd' is not running"])
    expect(await migrate({ script: { migrate: [{ error: other }, ''] } })).toMatchObject({
      result: { ok: false },
      attempts: [COMPRESSED],
    });
});

it('does not begin a migration that was canceled during the query of the versions', async () => {
  const cancel = new AbortController();
  const query = (): typeof LATE => {
    cancel.abort();
    return LATE;
  };
  expect(await migrate({ script: { version: [query] }, cancel: cancel.signal })).toMatchObject({
    result: { ok: false, timedOut: false, reason: 'the migration was canceled' },
    attempts: [],
  });
});

/** A job that ends only when its channels are closed. `status` is QEMU's state of the migration. */
function stuck(type: string, status: string): ScriptedLibvirt {
  let isClosed = false;
  return scriptLibvirt({
    domjobinfo: [() => (isClosed ? 'Job type: None\n' : `Job type: ${type}\nData processed: 5 MiB\n`)],
    'qemu-monitor-command': [
      (_now, line) => {
        isClosed ||= line.includes('"yank"');
        return `{"return":{"status":"${status}"}}`;
      },
    ],
  });
}

it.each([
  ['Unbounded', 'cancelling', true],
  ['Failed', 'cancelling', true],
  ['Failed', 'postcopy-active', false],
])('a job of type %s that is %s in QEMU has its channels closed: %s', async (type, status, expected) => {
  const world = stuck(type, status);
  expect(await world.during(openGuest(world.operation).then(endMigration))).toBe('none');
  expect(world.calls.some((call) => call.includes('"yank"'))).toBe(expected);
});
