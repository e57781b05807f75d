/** The check of a guest accepts every route that its migration would use. */
import { expect, test } from 'vitest';
import { good } from '#src/admin/setup/cluster-files.ts';
import type { Command } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { testConnection, testMigrationTarget } from '#src/preflight/guests/connection.ts';
import { findPeers } from '#src/preflight/guests/fit-check.ts';
import { createMigrationWatch } from '#src/reporting/migrations/migration-watch.ts';

const [LAN, CABLE] = ['192.0.2.2', '198.51.100.2'];
const REFUSAL =
  'error: failed to connect to the hypervisor\nerror: Cannot recv data: Host key verification failed.';

const nodeXml = (id: number): string => `<clusternode name="n${id}" nodeid="${id}">
  <address link="lan" ip="192.0.2.${id}"/><address link="cable" ip="198.51.100.${id}"/></clusternode>`;
const CONFIG = good(`<cluster name="shop" config_version="1">
  <heartbeat><link name="lan"/><link name="cable" role="replication"/></heartbeat><fence_daemon allow_none="yes"/>
  <clusternodes>${nodeXml(1)}${nodeXml(2)}</clusternodes></cluster>`);

test.each([
  { known: [LAN, CABLE], tried: [CABLE], why: /^$/ },
  { known: [LAN], tried: [CABLE, LAN], why: /^$/ },
  { known: [], tried: [CABLE, LAN], why: /Host key verification failed/ },
])('with host keys for $known, the guests share the logins to $tried', async ({ known, tried, why }) => {
  const logins: string[] = [];
  async function run({ args }: Command): Promise<unknown> {
    const [, host] = /\+ssh:\/\/([^/]+)/.exec(args.join(' ')) ?? [];
    if (host !== undefined) logins.push(host);
    return { kind: 'exited', code: known.some((one) => one === host) ? 0 : 1, stdout: '', stderr: REFUSAL };
  }
  const files = { read: async () => undefined, stat: async () => undefined, list: async () => [] };
  const ports = { clock: createClock(), commands: { run }, files } as never;
  const peers = (await findPeers(ports, CONFIG))({});
  const watch = createMigrationWatch({
    clock: createClock(),
    config: () => CONFIG,
    nodeName: () => 'n1',
    connect: (uri: string) => testConnection(ports, uri),
    streams: { test: async (_: number, data: string) => ({ cause: data, fix: { text: '' } }) },
  } as never);
  const blocked = known.length > 0 && { blocked: { cause: `tcp://${tried.at(-1)}` } };
  const reach = [{ node: 'n2', why: expect.stringMatching(why), ...blocked }];
  expect(await watch.reach([peers, peers])).toMatchObject([reach, reach]);
  expect(logins).toEqual(tried);
});

test.each([
  ['u1', /both hosts have the libvirt UUID u1/],
  ['u2', /^$/],
])('a target with the host UUID %s', async (uuid, why) => {
  async function run({ args }: Command): Promise<unknown> {
    const stdout = `<capabilities><host><uuid>${args.join().includes(LAN) ? uuid : 'u1'}</uuid></host></capabilities>`;
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  }
  const ports = { clock: createClock(), commands: { run } } as never;
  expect((await testMigrationTarget(ports, `qemu+ssh://${LAN}/system`)).why).toMatch(why);
});
