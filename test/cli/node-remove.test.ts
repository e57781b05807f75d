/** `picket node remove` with fake hosts. test/cluster/operations/node-removal.test.ts covers the daemon's check. */
import fs, { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { CLUSTER_FILE } from '#src/admin/setup/cluster-files.ts';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { ConfigApplyCommand } from '#src/api/types/rolling.ts';
import { nodeRemoveCommand } from '#src/apps/cli/setup/node-command.ts';
import { HostError, type Shell } from '#src/base/ports.ts';
import { createRandom } from '#src/host/random.ts';
import { fakeDevices } from './fake-devices.ts';

const SERVICE = '<rm><service name="web"><drbd name="web" resource="web"/></service></rm>';

function dump(hosts: readonly string[]): string {
  const sections = hosts.map(
    (name) => `<host name="${name}"><device minor="0"/><disk>/dev/vg0/web</disk></host>`,
  );
  return `<config><resource name="web">${sections.join('')}</resource></config>`;
}

const PAIR = dump(['host1', 'host2.example.org']);
const DEAD = undefined;

/** The output of `drbdadm dump-xml` on each host. */
type Dumps = readonly (string | typeof DEAD)[];

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const REAL = { stat: promises.stat, readFile: fs.readFile };

/** Makes the command read this file instead of the host's cluster.xml. */
function withoutDaemon(file: string): ControlClient {
  for (const name of ['stat', 'readFile'] as const) {
    const real = REAL[name] as (...args: readonly unknown[]) => never;
    vi.spyOn(name === 'stat' ? promises : fs, name).mockImplementation(
      (path: unknown, ...rest: readonly unknown[]) => real(path === CLUSTER_FILE ? file : path, ...rest),
    );
  }
  syncBuiltinESMExports();
  const fail = (): Promise<never> => Promise.reject(new ControlError('no-daemon', 'picketd is not running'));
  return { status: fail, config: { show: fail } } as unknown as ControlClient;
}

function fakeClient(text: string, hasDaemon: boolean, onApply: () => void): ControlClient {
  const directory = mkdtempSync(`${tmpdir()}/picket-test-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const stored = `${directory}/cluster.xml`;
  writeFileSync(stored, text);
  if (!hasDaemon) return withoutDaemon(stored);
  const done = { state: 'done', message: '', problems: [] };
  const plan = { effects: { services: [], others: [] }, restarts: [], preview: { warnings: ['predicted'] } };
  const operations = { begin: async () => done, end: async () => done };
  return {
    status: async () => ({ node: 'host1', nodes: [], operations: [] }),
    config: { show: async () => ({ text, stored, file: null, digest: '' }) },
    operations,
    withTimeout: () => ({ operations }),
    rolling: {
      async applyConfig({ dryRun, dropCopies }: ConfigApplyCommand) {
        if (dropCopies !== true) return { ...done, state: 'refused', message: 'host2 has a copy' };
        if (dryRun === true) return { ...done, state: 'planned', plan };
        onApply();
        return done;
      },
    },
  } as unknown as ControlClient;
}

async function removeHost2(dumps: Dumps, elements: string, { force = false, hasDaemon = true } = {}) {
  const nodes = dumps
    .map((_, index) => index + 1)
    .map(
      (id) =>
        `<clusternode name="host${id}" nodeid="${id}"><address link="lan" ip="192.0.2.${id}"/></clusternode>`,
    );
  const text = `<cluster name="shop" config_version="1"><heartbeat><link name="lan"/></heartbeat>
    <fence_daemon allow_none="yes"/><clusternodes>${nodes.join('\n')}</clusternodes>${elements}</cluster>`;
  const outcome = { hasChanged: false, output: '' };
  const open = (reach = '1'): Shell => ({
    close() {},
    async run(script) {
      const own = dumps[Number(reach.at(-1)) - 1];
      if (own === DEAD) throw new HostError('EPIPE', 'No route to host');
      outcome.hasChanged ||= /systemctl disable|base64 -d/.test(script);
      return { code: 0, stdout: script.includes('part user') ? '== user\n0\n' : own };
    },
  });
  vi.spyOn(process, 'getuid').mockReturnValue(0);
  const record = (line: unknown): boolean => {
    outcome.output += String(line);
    return true;
  };
  vi.spyOn(process.stdout, 'write').mockImplementation(record);
  vi.spyOn(process.stderr, 'write').mockImplementation(record);
  const client = fakeClient(text, hasDaemon, () => {
    outcome.hasChanged = true;
  });
  const ports = { ...fakeDevices({}), open, random: createRandom() };
  await nodeRemoveCommand(client, 'host2', { yes: true, force }, ports).catch(record);
  return outcome;
}

test("the daemon's refusal leaves the node running, and --force shows the preview and overrides it", async () => {
  expect(await removeHost2([PAIR, PAIR], SERVICE)).toEqual({
    hasChanged: false,
    output: expect.stringContaining('host2 has a copy'),
  });
  expect(await removeHost2([PAIR, PAIR], SERVICE, { force: true })).toEqual({
    hasChanged: true,
    output: expect.stringContaining('warning: predicted'),
  });
});

test('without a daemon, a copy requires --force too', async () => {
  expect(await removeHost2([PAIR, DEAD], SERVICE, { hasDaemon: false })).toEqual({
    hasChanged: false,
    output: expect.stringMatching(/host2 has a copy of DRBD web.*Replace a host.*--force/s),
  });
  expect(await removeHost2([PAIR, DEAD], SERVICE, { hasDaemon: false, force: true })).toEqual({
    hasChanged: true,
    output: expect.stringContaining('warning: host2 has a copy of DRBD web'),
  });
});

test('only an unreachable host must be disabled manually', async () => {
  const advice = /Keep host2 disconnected.*systemctl disable --now picket.*picket key rotate/s;
  const remove = (dumps: Dumps) => removeHost2(dumps, '<witness address="192.0.2.9"/>', { force: true });
  const dead = await remove([PAIR, DEAD, PAIR]);
  expect(dead).toEqual({ hasChanged: true, output: expect.stringMatching(advice) });
  expect(dead.output).not.toContain('left the cluster');
  expect((await remove([PAIR, PAIR, PAIR])).output).not.toMatch(advice);
});

test('the dead host of a pair with a witness is referred to its replacement', async () => {
  expect(await removeHost2([PAIR, DEAD], `<witness address="192.0.2.9"/>${SERVICE}`)).toEqual({
    hasChanged: false,
    output: expect.stringMatching(/witness requires two nodes.*Replace a host/s),
  });
});
