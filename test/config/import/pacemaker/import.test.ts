import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { damaged, forAll } from '#test/parsers/damaged.ts';
import { imported, notesOf, problemsOf } from '../samples.ts';
import { brokenConstraints } from './constraints.ts';
import { cib, importCib, pairs, primitive } from './samples.ts';

const SECRET = 'hunter2-of-the-pdu';
const dummies = (...ids: string[]) => ids.map((id) => primitive(id)).join('');
const set = (id: string, members: string[], more = '') =>
  `<resource_set id="${id}" ${more}>${members.map((one) => `<resource_ref id="${one}"/>`).join('')}</resource_set>`;
const pdu = (id: string) =>
  primitive(id, 'stonith:fence_apc', {
    ip: `${id}.example.org`,
    username: 'apc',
    password: SECRET,
    pcmk_host_map: 'alpha:1;beta:2',
  });

const WEB = cib(
  `<clone id="disk-clone">${pairs('meta_attributes', 'disk-clone', { promotable: 'true' })}${primitive('disk', 'ocf:linbit:drbd', { drbd_resource: 'r0' })}</clone>
<clone id="ping-clone">${primitive('gateway', 'ocf:pacemaker:ping', { host_list: '10.0.0.254' })}</clone>
<group id="web">${primitive('address', 'ocf:heartbeat:IPaddr2', { ip: '10.0.0.5', cidr_netmask: '24' })}
${primitive('data', 'ocf:heartbeat:Filesystem', { device: '/dev/drbd0', directory: '/srv', fstype: 'ext4' })}
${primitive('server', 'systemd:nginx', {}, '<operations><op id="slow" name="start" interval="0" timeout="5min"/></operations>')}</group>
${pdu('left')}${pdu('right')}`,
  `<rsc_colocation id="on-disk" rsc="web" with-rsc="disk-clone" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="disk-first" first="disk-clone" first-action="promote" then="web" then-action="start"/>
<rsc_location id="home" rsc="web" node="beta" score="50"/>
<rsc_location id="online" rsc="web"><rule id="r" score="-INFINITY" boolean-op="or"><expression id="e" attribute="pingd" operation="lt" value="1"/></rule></rsc_location>`,
  `<fencing-topology>${['alpha', 'beta'].map((node) => `<fencing-level id="l-${node}" target="${node}" index="1" devices="left,right"/>`).join('')}</fencing-topology>`,
);
const COROSYNC = `totem {\n  cluster_name: shop\n}
nodelist {
  node {\n    name: alpha\n    ring0_addr: 10.0.0.1\n    ring1_addr: 10.1.0.1\n  }
  node {\n    name: beta\n    ring0_addr: 10.0.0.2\n    ring1_addr: 10.1.0.2\n  }
}
quorum {\n  device {\n    model: net\n    net {\n      host: 10.0.0.3\n    }\n  }\n}\n`;

describe('a DRBD cluster', () => {
  test('keeps the order, preference, timeout and ping rule of the CIB', async () => {
    const { services, domains, health } = imported(await importCib(WEB));
    const member = { keepTogether: 'web', needs: ['gateway'] };
    expect(services).toMatchObject([
      { id: 'service:disk', keepTogether: 'web', autoFailback: 'on' },
      { id: 'service:address', depend: ['service:disk'], ...member },
      { id: 'service:data', depend: ['service:address'], ...member },
      { id: 'service:server', depend: ['service:data'], ...member },
    ]);
    const resources = services.flatMap(startOrder);
    expect(resources.map(({ type }) => type)).toEqual(['drbd', 'ip', 'fs', 'systemd']);
    expect(resources[3]?.actions).toMatchObject([{ name: 'start', timeout: 300_000 }]);
    expect(domains[0]?.members).toEqual([
      { node: 2, priority: 1 },
      { node: 1, priority: 2 },
    ]);
    expect(health).toHaveLength(1);
  });

  test('switches off both power supplies before it switches one on, and keeps the password in a file', async () => {
    const result = await importCib(WEB, { bmcs: [] });
    const lines = [...(result.xml ?? '').matchAll(/<device name="(\w+)" port="1" action="(\w+)"/g)];
    expect(lines.map(([, name, action]) => `${name} ${action}`)).toEqual([
      'left off',
      'right off',
      'left on',
      'right on',
    ]);
    expect(result.secrets).toContainEqual({ name: 'fence-left.passwd', text: `${SECRET}\n` });
    expect(result.xml + notesOf(result).join()).not.toContain(SECRET);
  });

  test('gets its name, links and witness from corosync.conf', async () => {
    const result = await importCib(WEB, { addresses: [] }, COROSYNC);
    expect(imported(result).name).toBe('shop');
    expect(result.xml).toContain('<address link="link1" ip="10.1.0.2"/>');
    expect(result.xml).toContain('<witness address="10.0.0.3"/>');
  });

  test('is converted the same with a status section, and without the <cib> element', async () => {
    const { xml } = await importCib(WEB);
    const status = '<status><node_state id="1"><lrm id="1"><primitive id="web"/></lrm></node_state></status>';
    expect((await importCib(WEB.replace('</cib>', `${status}</cib>`))).xml).toBe(xml);
    expect((await importCib(WEB.replaceAll(/<\/?cib[^>]*>/g, ''))).xml).toBe(xml);
  });
});

test('a cluster without fencing is refused with the options, and imported with any of them', async () => {
  const text = cib(dummies('a'));
  expect(problemsOf(await importCib(text, { bmcs: [] }))).toEqual([
    expect.stringMatching(/--bmc .*--watchdog.*--no-fencing/),
  ]);
  for (const option of [{ watchdog: true, witness: '10.0.0.3' }, { noFencing: true }])
    expect(imported(await importCib(text, { bmcs: [], ...option })).services).toHaveLength(1);
});

test.for([
  ['<bundle id="it"/>', ''],
  [dummies('a'), '<rsc_ticket id="it" rsc="a" ticket="site"/>'],
  [dummies('a'), '<rsc_order id="it" first="a" then="nothing"/>'],
  [dummies('a', 'b'), '<rsc_order id="it" first="a" first-action="stop" then="b" then-action="start"/>'],
  [primitive('it', 'nagios:check_http'), ''],
  [
    `<clone id="c">${primitive('it', 'ocf:heartbeat:Filesystem', { device: '/dev/sdb', directory: '/srv', fstype: 'ext4' })}</clone>`,
    '',
  ],
])('unsupported construct %# is refused by its ID', async ([resources = '', constraints]) => {
  expect(problemsOf(await importCib(cib(resources, constraints)))).toEqual([
    expect.stringMatching(/^cib\.xml:\d+: it: /),
  ]);
});

test.for([
  ['node alpha\nprimitive a Dummy', 'not a CIB'],
  [WEB.slice(0, WEB.indexOf(SECRET) + SECRET.length), 'invalid XML'],
  [`<cib>${'<a>'.repeat(100_000)}`, 'nested more than'],
  [`<cib><configuration>${'<a/>'.repeat(300_000)}`, 'more than 200000 elements'],
  [cib('<group id="g"><group id-ref="g"/></group>'), 'circular'],
])('bad input %# gets one clear error', async ([text = '', message = '']) => {
  const problems = problemsOf(await importCib(text));
  expect(problems).toEqual([expect.stringContaining(message)]);
  expect(problems[0]).not.toContain(SECRET);
});

test('the constraint checker detects each kind of violation', async () => {
  const constraints = `<rsc_order id="o" first="a" then="b"/><rsc_colocation id="w" rsc="b" with-rsc="a" score="INFINITY"/>
    <rsc_colocation id="x" rsc="b" with-rsc="a" score="-INFINITY"/>`;
  const config = imported(await importCib(cib(dummies('a', 'b'))));
  expect(brokenConstraints(cib(dummies('a', 'b', 'c'), constraints), config, [])).toEqual([
    'c is missing',
    'o: a before b',
    'w: a with b',
    'x: a apart b',
  ]);
});

test('random constraints either hold in the result or are refused', async () => {
  const ids = ['a', 'b', 'c', 'd', 'e', 'all'];
  const two = fc.shuffledSubarray(ids, { minLength: 2, maxLength: 2 });
  const score = fc.constantFrom('INFINITY', 'INFINITY', '-INFINITY');
  const sets = fc
    .tuple(fc.shuffledSubarray(ids, { minLength: 3, maxLength: 4 }), fc.boolean(), fc.boolean())
    .map(
      ([some, first, second]) =>
        set('s', some.slice(0, 2), `sequential="${first}"`) +
        set('t', some.slice(2), `sequential="${second}"`),
    );
  const constraint = fc.oneof(
    two.map(([a, b]) => `<rsc_order id="ID" first="${a}" then="${b}"/>`),
    fc
      .tuple(two, score)
      .map(([[a, b], value]) => `<rsc_colocation id="ID" rsc="${a}" with-rsc="${b}" score="${value}"/>`),
    sets.map((text) => `<rsc_order id="ID">${text}</rsc_order>`),
    sets.map(
      (text) => `<rsc_colocation id="ID" score="INFINITY">${text.replace('"all"', '"f"')}</rsc_colocation>`,
    ),
  );
  const guest = primitive(
    'e',
    'ocf:heartbeat:VirtualDomain',
    { config: '/etc/e.xml' },
    pairs('meta_attributes', 'e', { 'allow-migrate': 'true' }),
  );
  const resources = `${dummies('a', 'b', 'f')}<group id="c">${dummies('c1', 'c2')}</group>${primitive('d', 'systemd:d')}${guest}<clone id="all">${dummies('each')}</clone>`;
  let converted = 0;
  await forAll(fc.array(constraint, { maxLength: 4 }), async (all) => {
    const text = cib(resources, all.map((one, index) => one.replace('ID', `k${index}`)).join('\n'));
    const result = await importCib(text);
    const { config } = result.xml === undefined ? {} : loadConfig(result.xml, 'cluster.xml', agents);
    if (config === undefined) return;
    converted++;
    expect(brokenConstraints(text, config, result.notes)).toEqual([]);
  });
  expect(converted).toBeGreaterThan(100);
});

test('damaged files are converted or refused, and no finding contains a password', async () => {
  const check = (result: Awaited<ReturnType<typeof importCib>>) => {
    expect(result.xml === undefined).toBe(result.problems.length > 0);
    expect([...notesOf(result), ...problemsOf(result)].join()).not.toContain(SECRET);
  };
  await forAll(damaged(WEB), async (text) => check(await importCib(text, { bmcs: [] })));
  await forAll(damaged(COROSYNC), async (text) => check(await importCib(WEB, { addresses: [] }, text)));
});

describe('a fence device that could report a running node as off', () => {
  const ban = (id: string, node: string) =>
    `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="-INFINITY"/>`;
  const hosts = { ip: 'x', username: 'x', pcmk_host_list: 'alpha beta' };
  test.for([
    [
      'is disabled',
      primitive(
        'it',
        'stonith:fence_apc',
        hosts,
        pairs('meta_attributes', 'it', { 'target-role': 'Stopped' }),
      ),
      '',
    ],
    ['is banned everywhere', pdu('it'), ban('it', 'alpha') + ban('it', 'beta')],
    [
      'treats a missing guest as off',
      primitive('it', 'stonith:fence_virsh', { ...hosts, missing_as_off: '1' }),
      '',
    ],
    ['has no list of hosts', primitive('it', 'stonith:fence_unknown', { ip: 'x' }), ban('it', 'alpha')],
    [
      'takes another target parameter',
      primitive('it', 'stonith:fence_apc', { ...hosts, pcmk_host_argument: 'uuid' }),
      '',
    ],
  ])('is not used if it %s', async ([, device, constraints]) => {
    const result = await importCib(cib(device + pdu('good'), constraints), { bmcs: [] });
    expect(result.xml).not.toContain('"it"');
    expect(notesOf(result)).toContainEqual(expect.stringMatching(/ it: .*not converted/));
  });
});

test('kdump alone is not sufficient for fencing', async () => {
  const text = cib(primitive('dump', 'stonith:fence_kdump', { pcmk_host_list: 'alpha beta' }));
  expect(problemsOf(await importCib(text, { bmcs: [] }))).toEqual([
    expect.stringContaining('no usable fence device'),
  ]);
});

test('clone-max in the defaults and exclusive discovery limit where a resource runs', async () => {
  const text = cib(
    `<clone id="c">${dummies('a')}</clone>`,
    '<rsc_location id="l" rsc="c" node="beta" score="0" resource-discovery="exclusive"/>',
    `<rsc_defaults>${pairs('meta_attributes', 'd', { 'clone-max': '1' })}</rsc_defaults>`,
  );
  const { services, domains } = imported(await importCib(text));
  expect(services).toMatchObject([{ id: 'service:a', instanceOf: undefined }]);
  expect(domains).toMatchObject([{ restricted: true, members: [{ node: 2 }] }]);
});
