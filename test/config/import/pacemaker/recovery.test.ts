/** What an imported cluster does after a failure or a command, in the simulator. */
import { describe, expect, test } from 'vitest';
import { startOrder } from '#src/config/resources/order.ts';
import { whatIf } from '#src/sim/whatif/question.ts';
import { imported, notesOf, problemsOf } from '../samples.ts';
import { cib, importCib, pairs, primitive } from './samples.ts';

const meta = (id: string, values: Record<string, string>) => pairs('meta_attributes', id, values);
const unit = (id: string, inner = '') => primitive(id, `systemd:${id}`, {}, inner);
const guest = (id: string, inner = '') =>
  primitive(id, 'ocf:heartbeat:VirtualDomain', { config: `/etc/${id}.xml` }, inner);
const colocation = (id: string, target: string, more = 'score="INFINITY"') =>
  `<rsc_colocation id="${id}-${target}-${more.length}" rsc="${id}" with-rsc="${target}" ${more}/>`;
const order = (first: string, then: string) =>
  `<rsc_order id="${first}-${then}" first="${first}" then="${then}"/>`;
const on = (id: string, target: string) => colocation(id, target) + order(target, id);
const location = (id: string, node: string, score: string, more = '') =>
  `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="${score}" ${more}/>`;

const DRBD = `<clone id="disk">${meta('disk', { promotable: 'true' })}${primitive('r0', 'ocf:linbit:drbd', { drbd_resource: 'r0' })}</clone>`;
const IMAGES = primitive('images', 'ocf:heartbeat:Filesystem', {
  device: '/dev/drbd0',
  directory: '/images',
  fstype: 'ext4',
});
const GUESTS = cib(
  DRBD + IMAGES + guest('a') + guest('b', meta('b', { 'allow-migrate': 'true' })),
  on('images', 'disk') + on('a', 'images') + on('b', 'images') + location('a', 'alpha', '100'),
);

/** `outcome` has the final node of each service, with "restarted" if it was started again. */
async function simulated(text: string, ...events: string[]) {
  const { xml = '' } = await importCib(text);
  const { services, story } = await whatIf({ text: xml, file: 'cluster.xml', bootTime: '1h' }, events);
  const outcome = Object.fromEntries(
    services.map(({ id, after: node, restarted }) => [
      id.replace(/^\w+:/, ''),
      node === null ? 'down' : `${node}${restarted ? ' restarted' : ''}`,
    ]),
  );
  return {
    outcome,
    story,
    answers: story.flatMap(({ name, text: answer }) => (name === 'answer' ? answer : [])).join('\n'),
  };
}

describe('guests on one file system', () => {
  const MOVED = { images: 'beta restarted', a: 'beta restarted', b: 'beta restarted' };
  test.for([
    [['b fails'], { images: 'alpha', a: 'alpha', b: 'alpha restarted' }],
    [['disable b'], { images: 'alpha', a: 'alpha', b: 'down' }],
    [['standby alpha'], MOVED],
    [['relocate b to beta'], MOVED],
    [['reboot alpha'], MOVED],
    [['b does not start on alpha', 'b fails at 10s', 'enable a at 200s'], MOVED],
  ] as const)('%j', async ([events, expected]) => {
    expect((await simulated(GUESTS, ...events)).outcome).toEqual(expected);
  });

  test('a refused migration names the command that moves them all', async () => {
    const { answers, outcome } = await simulated(GUESTS, 'migrate b to beta');
    expect(answers).toContain('picket relocate vm:b beta');
    expect(outcome).toEqual({ images: 'alpha', a: 'alpha', b: 'alpha' });
  });

  test('a guest that starts nowhere does not restart the others again and again', async () => {
    const { outcome, story } = await simulated(
      GUESTS,
      'b does not start',
      'b fails at 10s',
      'enable a at 700s',
    );
    expect(outcome).toMatchObject({ a: expect.stringMatching(/alpha|beta/), b: 'down' });
    const starts = story.filter(({ name, service }) => name === 'service.started' && service === 'vm:a');
    expect(starts.map(({ again = 0 }) => 1 + again)).toEqual([1]);
  });
});

describe('a group', () => {
  const stops = '<operations><op id="m" name="monitor" interval="10s" on-fail="stop"/></operations>';
  const shop = cib(
    `<group id="shop">${unit('db')}${unit('cache', meta('cache', { 'migration-threshold': '1' }))}${unit('app')}${unit('report', stops)}</group>`,
    location('shop', 'alpha', '10'),
  );
  test.for([
    ['db', ['alpha restarted', 'alpha restarted', 'alpha restarted', 'alpha restarted']],
    ['cache', ['beta restarted', 'beta restarted', 'beta restarted', 'beta restarted']],
    ['app', ['alpha', 'alpha', 'alpha restarted', 'alpha restarted']],
    ['report', ['alpha', 'alpha', 'alpha', 'down']],
  ] as const)('applies the policy of %s when that member fails', async ([member, expected]) => {
    expect(Object.values((await simulated(shop, `${member} fails`)).outcome)).toEqual(expected);
  });

  test('fails over without a member that cannot start', async () => {
    const { outcome } = await simulated(shop, 'app does not start', 'power off alpha at 5s');
    expect(outcome).toEqual({ db: 'beta restarted', cache: 'beta restarted', app: 'down', report: 'down' });
  });
});

test.for([
  ['critical', meta('report', { critical: 'false' }), '', 'alpha'],
  ['influence', '', 'influence="false"', 'alpha'],
  ['both', meta('report', { critical: 'false' }), 'influence="true"', 'beta restarted'],
] as const)('a dependent moves its primary only if it has influence: %s', async ([, inner, more, db]) => {
  const text = cib(
    unit('db') + unit('report', inner),
    colocation('report', 'db', `score="INFINITY" ${more}`) + order('db', 'report'),
  );
  const { outcome } = await simulated(text, 'report does not start on alpha', 'report fails at 10s');
  expect(outcome).toMatchObject({ db });
  expect(notesOf(await importCib(text)).join()).not.toMatch(/critical|influence/);
});

describe('a dependent that is banned from beta', () => {
  const text = cib(guest('a') + unit('agent'), on('agent', 'a') + location('agent', 'beta', '-INFINITY'));
  test('does not prevent a failover, and has a note', async () => {
    expect((await simulated(text, 'power off alpha')).outcome).toEqual({
      a: 'beta restarted',
      agent: 'down',
    });
    expect(notesOf(await importCib(text))).toContainEqual(expect.stringMatching(/agent: .*allow only alpha/));
  });

  test('does not cause a standby to move the guest away and back', async () => {
    const { outcome, answers } = await simulated(text, 'standby alpha');
    expect(outcome).toEqual({ a: 'alpha', agent: 'alpha' });
    expect(answers).toContain('service:agent must run on the same node');
  });
});

test('a standby migrates a guest live, although a colocated resource must restart', async () => {
  const text = cib(
    unit('agent') + guest('a', meta('a', { 'allow-migrate': 'true' })),
    colocation('a', 'agent'),
  );
  expect((await simulated(text, 'standby alpha')).outcome).toEqual({ agent: 'beta restarted', a: 'beta' });
});

test('a finite score against a promotion only ranks the nodes', async () => {
  const { domains } = imported(
    await importCib(cib(DRBD, location('disk', 'alpha', '-50', 'role="Promoted"'))),
  );
  expect(domains).toMatchObject([
    {
      restricted: false,
      members: [
        { node: 2, priority: 1 },
        { node: 1, priority: 2 },
      ],
    },
  ]);
});

test('storage without an order starts first, with a note', async () => {
  const constraints = colocation('disk', 'images') + colocation('images', 'export');
  const result = await importCib(cib(unit('export') + IMAGES + DRBD, constraints));
  const services = imported(result).services.map((one) => [
    startOrder(one).map(({ type }) => type),
    one.depend,
  ]);
  expect(services).toEqual([
    [['systemd'], ['service:images']],
    [['drbd', 'fs'], []],
  ]);
  expect(notesOf(result)).toContainEqual(expect.stringMatching(/images: no order .* r0/));
});

test.for([
  'systemd:dlm',
  'systemd:lvmlockd.service',
  'service:lvm2-lvmlockd',
  'lsb:clvmd',
  'lsb:/etc/init.d/cman',
])('%s is omitted', async (agent) => {
  const result = await importCib(
    cib(`<clone id="c">${primitive('locks', agent)}</clone>${unit('dlmonitor')}`),
  );
  expect(imported(result).services.map(({ id }) => id)).toEqual(['service:dlmonitor']);
  expect(notesOf(result)).toContainEqual(expect.stringContaining('locks: not needed'));
});

test('a clone may be ordered between two colocated resources', async () => {
  const resources = `${unit('address')}<clone id="c">${unit('proxy')}</clone>${unit('app')}`;
  const text = cib(resources, order('address', 'c') + order('c', 'app') + on('app', 'address'));
  const app = imported(await importCib(text)).services.find(({ id }) => id === 'service:app');
  expect(app?.depend.toSorted()).toEqual(['service:address', 'service:proxy']);
});

test('"never with the Unpromoted" is accepted only next to a colocation with the Promoted', async () => {
  const never = colocation('a', 'disk', 'score="-INFINITY" with-rsc-role="Unpromoted"');
  expect(problemsOf(await importCib(cib(DRBD + unit('a'), never + on('a', 'disk'))))).toEqual([]);
  expect(problemsOf(await importCib(cib(DRBD + unit('a'), never)))).toEqual([
    expect.stringContaining('Use the role Promoted'),
  ]);
});
