/** `picket node remove` drops no DRBD copy silently. The hosts and the daemon are fake. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import { nodeRemoveCommand } from '#src/apps/cli/setup/node-command.ts';
import { HostError, type Shell } from '#src/host/ports.ts';
import { createRandom } from '#src/host/random.ts';
import { fakeDevices } from './fake-devices.ts';

const SERVICE = '<rm><service name="web"><drbd name="web" resource="web"/></service></rm>';
const HANDLER =
  '<section name="handlers"><option name="fence-peer" value="picket-drbd-fence-peer"/></section>';

function dump(hosts: readonly string[], more = ''): string {
  const sections = hosts.map(
    (name) => `<host name="${name}"><device minor="0"/><disk>/dev/vg0/web</disk></host>`,
  );
  return `<config><resource name="web">${sections.join('')}${more}</resource></config>`;
}

const PAIR = dump(['host1', 'host2.example.org']);
const MOVED = dump(['host1', 'host3']);
const DEAD = undefined;

/** The output of `drbdadm dump-xml` on each host. */
type Dumps = readonly (string | typeof DEAD)[];

afterEach(() => vi.restoreAllMocks());

function fakeClient(text: string, onApply: () => void): ControlClient {
  const directory = mkdtempSync(`${tmpdir()}/picket-test-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const stored = `${directory}/cluster.xml`;
  writeFileSync(stored, text);
  const done = { state: 'done', message: '', problems: [] };
  const plan = { effects: { services: [], others: [] }, restarts: [], preview: { warnings: ['predicted'] } };
  const operations = { begin: async () => done, end: async () => done };
  return {
    status: async () => ({ node: 'host1', nodes: [], operations: [] }),
    config: { show: async () => ({ text, stored, file: null, digest: '' }) },
    operations,
    withTimeout: () => ({ operations }),
    rolling: {
      async applyConfig({ dryRun = false }) {
        if (dryRun) return { ...done, state: 'planned', plan };
        onApply();
        return done;
      },
    },
  } as unknown as ControlClient;
}

async function removeHost2(dumps: Dumps, elements: string, force = false) {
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
  const client = fakeClient(text, () => {
    outcome.hasChanged = true;
  });
  const ports = { ...fakeDevices({}), open, random: createRandom() };
  await nodeRemoveCommand(client, 'host2', { yes: true, force }, ports).catch(record);
  return outcome;
}

test.each<[string, Dumps, string]>([
  ['a copy', [PAIR, PAIR, ''], SERVICE],
  ['a copy on a dead host', [PAIR, DEAD], SERVICE],
  ['a copy that only the third node lists', ['', DEAD, dump(['host2', 'host3'])], SERVICE],
  ['the only copy of an unused disk', ['', dump(['host1', 'host2'], HANDLER)], ''],
  ['an unreadable DRBD configuration', ['<config', DEAD], SERVICE],
])('%s requires --force', async (_, dumps, elements) => {
  expect(await removeHost2(dumps, elements)).toEqual({
    hasChanged: false,
    output: expect.stringMatching(/host2 was not removed.*a copy of DRBD web.*Replace a host.*--force/s),
  });
  expect(await removeHost2(dumps, elements, true)).toEqual({
    hasChanged: true,
    output: expect.stringMatching(/warning: predicted\nwarning: host2 .* a copy of DRBD web/),
  });
});

test.each<[string, Dumps, string]>([
  ['the cluster has no DRBD', ['', '', ''], ''],
  ['its copy was moved', [MOVED, PAIR, MOVED], SERVICE],
  ['it is dead and has no copy', [MOVED, DEAD, MOVED], SERVICE],
  ['Picket does not manage its DRBD resource', [PAIR, PAIR], ''],
])('a node is removed if %s', async (_, dumps, elements) => {
  expect(await removeHost2(dumps, elements)).toEqual({
    hasChanged: true,
    output: expect.not.stringContaining('DRBD'),
  });
});

test('the dead host of a pair with a witness is referred to its replacement', async () => {
  expect(await removeHost2([PAIR, DEAD], `<witness address="192.0.2.9"/>${SERVICE}`)).toEqual({
    hasChanged: false,
    output: expect.stringMatching(/witness requires two nodes.*Replace a host/s),
  });
});
