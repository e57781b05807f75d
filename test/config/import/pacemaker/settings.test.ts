/** An imported cluster gets the settings of `picket init`, as far as they keep its behavior. */
import { expect, test } from 'vitest';
import { clusterText } from '#src/admin/setup/cluster-text.ts';
import { descendants, parseTree } from '#src/base/xml/tree.ts';
import { readSettings } from '#src/fencing/drivers/ipmi/settings.ts';
import { whatIf } from '#src/sim/whatif/question.ts';
import { imported, notesOf, problemsOf } from '../samples.ts';
import { cib, importCib, primitive } from './samples.ts';

const NODES = ['alpha', 'beta'];
const attributesOf = (xml: string | undefined, name: string) =>
  descendants(parseTree(xml ?? ''), name)[0]?.attributes;

function withBmcs(agent: string, parameters: object): string {
  const devices = NODES.map((node, index) =>
    primitive(`bmc-${node}`, `stonith:${agent}`, {
      ip: `10.99.1.${index + 1}`,
      username: 'admin',
      password: 'secret',
      pcmk_host_list: node,
      ...parameters,
    }),
  );
  return cib(devices.join('') + primitive('web'));
}

test('an import gets the defaults without stating them', async () => {
  const guest = primitive('a', 'ocf:heartbeat:VirtualDomain', { config: '/a.xml' });
  const result = await importCib(cib(guest), { watchdog: true, witness: '10.0.0.3' });
  expect(imported(result)).toMatchObject({
    heartbeat: { keepalive: 500, fastFailover: true },
    quorum: { witness: { optional: true } },
    watchdog: { timeout: 5_000, lease: 8_000 },
    overcommit: 1,
    networkProbes: true,
  });
  expect(result.xml).not.toMatch(/keepalive|fast_failover|optional|lease|overcommit|network_|_interval/);
});

test('a long token timeout is kept, with a note', async () => {
  const options = { watchdog: true, witness: '10.0.0.3' };
  const result = await importCib(cib(primitive('web')), options, 'totem {\ntoken: 30000\n}');
  expect(imported(result).heartbeat.deadtime).toBe(30_000);
  expect(imported(result).heartbeat.fastFailover).toBeUndefined();
  expect(imported(result).watchdog?.lease).toBeUndefined();
  expect(notesOf(result)).toContainEqual(
    expect.stringMatching(/^corosync.conf:2: .* fast failover stays off/),
  );
});

test('a powered-off node is fenced as quickly as in a cluster from picket init', async () => {
  const { xml = '' } = await importCib(withBmcs('fence_ipmilan', { lanplus: '1' }), { bmcs: [] });
  const fromInit = clusterText({
    name: 'new',
    links: ['link0'],
    nodes: NODES.map((name, index) => ({
      name,
      ips: [`10.99.0.${index + 1}`],
      bmc: {
        ip: `10.99.1.${index + 1}`,
        user: 'admin',
        password: 'secret',
        methods: [{ agent: 'fence_ipmi', attributes: {} }],
      },
      outlets: [],
      self: false,
    })),
    ping: undefined,
    witness: undefined,
    watchdog: false,
  }).replace(
    /(<rm [^>]*)\/>/,
    '$1><service name="web"><ocf name="web" agent="ocf:heartbeat:Dummy"/></service></rm>',
  );
  const downtime = async (text: string) =>
    (await whatIf({ text, file: 'cluster.xml' }, ['power off alpha at 120s'])).services[0]?.down ?? 0;
  const expected = await downtime(fromInit);
  expect(expected).toBeGreaterThan(0);
  expect(await downtime(xml)).toBeLessThanOrEqual(expected + 100);
});

test.for([
  ['fence_ipmilan', {}, { protocol: 'lan' }],
  ['fence_ipmilan', { lanplus: 'true', cipher: '3', method: 'onoff' }, { protocol: 'lanplus', suite: '3' }],
  [
    'fence_ipmilan',
    { auth: 'MD5', ipport: '624', privlvl: 'OPERATOR' },
    { port: 624, privilege: 'OPERATOR' },
  ],
  ['fence_ilo4', { ipmitool_timeout: '10' }, { protocol: 'lanplus', replyTimeout: 10_000 }],
] as const)('%s with %j becomes the built-in client', async ([agent, parameters, settings]) => {
  const result = await importCib(withBmcs(agent, parameters), { bmcs: [] });
  const device = imported(result).nodes[0]?.fence[0]?.devices[0];
  expect(device?.agent).toBe('fence_ipmi');
  expect(readSettings(device?.attributes ?? {})).toMatchObject({
    host: '10.99.1.1',
    user: 'admin',
    passwordScript: '/bin/cat /etc/picket/fence-bmc-alpha.passwd',
    ipmitoolFor: undefined,
    ...settings,
  });
});

test.for([
  ['fence_ipmilan', { ip: 'bmc.example.org' }, 'ip'],
  ['fence_ipmilan', { cipher: '1' }, 'cipher'],
  ['fence_ipmilan', { use_sudo: '1', method: 'cycle' }, 'use_sudo, method'],
  ['fence_idrac', {}, 'lanplus'],
] as const)('%s with %j is kept, with a note', async ([agent, parameters, names]) => {
  const result = await importCib(withBmcs(agent, parameters), { bmcs: [] });
  expect(attributesOf(result.xml, 'fencedevice')).toMatchObject({ agent, ...parameters });
  expect(notesOf(result).join()).toContain(`is kept because of these parameters: ${names}.`);
});

test.for([
  [undefined, /Add --corosync FILE, or --address alpha=IP/],
  ['totem {\nversion: 2\n}', /corosync.conf has no nodelist. Add --address alpha=IP/],
  [
    'totem {\nversion: 2\n}\nnodelist {\nnode {\nname: alpha\nring0_addr: 10.0.0.1\n}\n}',
    /every node. Add --address beta=IP$/,
  ],
  ['totem {\nversion 2\n}', /^corosync.conf:2: expected/],
] as const)('missing addresses are explained by their cause (%#)', async ([corosync, message]) => {
  expect(problemsOf(await importCib(cib(primitive('web')), { addresses: [] }, corosync))).toEqual([
    expect.stringMatching(message),
  ]);
});
