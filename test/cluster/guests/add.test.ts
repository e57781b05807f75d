/** What prevents `picket guest add`, what --force overrides, and the resulting messages. */
import { expect, test } from 'vitest';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { addGuestToCluster } from '#src/cluster/guests/add.ts';
import type { Finding, GuestReport } from '#src/preflight/guests/guest-types.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';

const base = clusterConfig({ nodes: 2, services: [{ name: 'a' }] });
const config = {
  ...base,
  domains: [{ name: 'only2', restricted: true, members: [{ node: 2, priority: 1 }] }],
} as never as typeof base;
const ERROR: Finding = { severity: 'error', stops: 'start', text: 'there is no bridge br0', fix: 'make it' };
const FILE = 'cluster.xml:3:1: error: there is no failoverdomain "x"';
const WARNING = 'cluster.xml:2:1: warning: a password is stored in this file';

/** A dry run for a guest that runs on node1. */
function add(
  command: Partial<GuestAddCommand>,
  { on = ['node1'], findings = [] as readonly Finding[], file = [] as readonly string[] } = {},
) {
  const report: GuestReport = {
    name: 'web',
    uuid: 'u',
    service: null,
    findings,
    on: on.map((node) => ({ node, state: 'running', autostart: false })),
    nodes: [],
  };
  const current = { text: '<cluster config_version="1"><rm/></cluster>', digest: 'd' };
  const configManager = {
    localConfig: { current, reread: async () => ({ configuration: current }) },
    diff: async () => ({ ok: file.length === 0, problems: [...file, WARNING], errors: file, objections: [] }),
  };
  const agents = { types: ['vm'], find: () => ({ attributes: [] }) };
  return addGuestToCluster(
    {
      config: () => config,
      configManager: () => configManager as never,
      agents: agents as never,
      inspect: async () => report,
    },
    { name: 'web', drbd: [], dryRun: true, who: 'me', ...command },
  );
}

test('a guest that can run is added', async () => {
  expect(await add({})).toMatchObject({ ok: true, message: 'web can be added', problems: [] });
});

test('a guest that is unknown to libvirt is rejected even with --force, unless a file defines it', async () => {
  const findings = [{ ...ERROR, text: 'guest web is not defined in libvirt' }];
  const unknown = await add({ force: true }, { on: [], findings });
  expect(unknown).toMatchObject({
    ok: false,
    message: 'guest web is not defined in libvirt (make it)',
    diff: [],
  });
  const attributes = { xmlfile: '/srv/web.xml' };
  expect(await add({ force: true, attributes }, { on: [], findings })).toMatchObject({ ok: true });
});

test('missing requirements on nodes can be overridden, and the message shows how', async () => {
  const refused = await add({}, { findings: [ERROR] });
  expect(refused.message).toBe('web was not added; use --force to add it anyway');
  expect(refused.problems).toEqual(['there is no bridge br0 (make it)']);
  expect(await add({ force: true }, { findings: [ERROR] })).toMatchObject({ ok: true });
});

test('an error in cluster.xml cannot be overridden, and its unrelated warnings are hidden', async () => {
  const refused = await add({ force: true }, { findings: [ERROR], file: [FILE] });
  expect(refused).toMatchObject({ ok: false, message: 'web was not added' });
  expect(refused.problems).toEqual(['there is no bridge br0 (make it)', FILE]);
});

test('a guest that would be moved immediately is reported', async () => {
  const { ok, problems } = await add({ domain: 'only2' });
  expect(ok).toBe(false);
  expect(problems).toEqual([
    'it is running on node1, which is outside its failover domain, so it would be moved immediately',
  ]);
  expect(await add({ domain: 'only2' }, { on: ['node2'] })).toMatchObject({ ok: true });
});
