/** The verdict for given ledgers. */
import { expect, test } from 'vitest';
import { NO_LOG } from '#src/base/ports.ts';
import { FITNESS } from '#src/cluster/ledger/fitness-records.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { assessMembers, type VerdictInput } from '#src/reporting/readiness/verdict.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { readinessSummary } from '#src/views/readiness-text.ts';
import { ledgerOf, record, view } from '#test/membership/support/samples.ts';
import { entry, NOW } from '#test/resources/service-samples.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import { simulatedAgents } from '#test/simulator/daemon.ts';

interface Situation extends Partial<Omit<ClusterPlan, 'services'>> {
  /** The services run on node1 unless their entry differs. */
  readonly services?: readonly (ClusterPlan['services'][number] & { readonly is?: Partial<ServiceEntry> })[];
  readonly records?: Readonly<Record<string, unknown>>;
  readonly config?: Partial<ClusterConfig>;
  readonly input?: Partial<VerdictInput>;
}

const bootOf = (node: number): string => view(1, 1, node).members[0]?.incarnation.boot ?? '';

function assess({ nodes = 2, services = [{ name: 'web' }], records = {}, ...rest }: Situation) {
  const config = { ...clusterConfig({ ...rest, nodes, services }), ...rest.config };
  const entries = services.map(({ name, id = `service:${name}`, is }) =>
    record(id, { ...entry('stopped'), state: 'started', owner: 1, ...is }),
  );
  return assessMembers({
    config,
    view: view(3, 1, ...config.nodes.map(({ id }) => id)),
    ledger: ledgerOf(...entries, ...Object.entries(records).map(([key, value]) => record(key, value))),
    agents: simulatedAgents(),
    ports: { log: NO_LOG, clock: { now: () => 0, wall: () => NOW, after: () => () => {} } },
    self: 1,
    devices: { faults: [], wasChecked: () => true },
    withoutWitness: [],
    unstored: [],
    full: [],
    unsettled: [],
    isEarly: false,
    ...rest.input,
  });
}

/** The outcome if node1 fails, as `state: services that stay down: kinds of causes`. */
function outcome(situation: Situation): string {
  const { state, down = [], causes = [] } = assess(situation)[0] ?? {};
  const names = down.map((id) => id.replace('service:', ''));
  return [state, names.join(' '), causes.map(({ kind }) => kind).join(' ')].filter(Boolean).join(': ');
}

const ON = { on: true, who: 'root', since: NOW };
const WITNESS = { twoNode: false, expectedVotes: 3, witness: { host: '10.0.0.9', port: 695, votes: 1 } };
const BROKEN = { faults: [{ node: 'node1', device: 'bmc1', since: NOW, why: 'no response' }] };
const DB = { name: 'db', resources: [{ ...RESOURCE_DEFAULTS, type: 'drbd', name: 'r0', id: 'drbd:r0' }] };
const disks = (node: number, unready: object) => ({
  [`ready:${node}`]: { boot: bootOf(node), services: { 'service:db': unready } },
});
const lacks = (prevents: 'start' | 'migration', boot = bootOf(2), unknown?: true) => ({
  [FITNESS.key(2)]: {
    boot,
    services: {
      'service:web': [{ prevents, cause: 'no unit', fix: '', steps: [], ...(unknown && { unknown }) }],
    },
  },
});
const hangs = (node: number, writers: readonly string[] = ['service:web'], boot = bootOf(node)) => ({
  [`health:${node}`]: {
    boot,
    checks: {},
    storage: [
      {
        name: '/nas',
        why: '/nas does not respond',
        since: NOW,
        services: ['service:web'],
        writers,
        hangs: true,
      },
    ],
  },
});
const GUEST = { name: 'web', resources: [{ ...RESOURCE_DEFAULTS, type: 'vm', name: 'g', id: 'vm:g' }] };
const tried = (result: object, memory: object | null = { capacityMiB: 2, needs: { 'service:web': 1 } }) => ({
  'memory:2': memory,
  ...Object.fromEntries(
    view(3, 1, 1, 2).members.map(({ id, incarnation }) => [
      `trials:${id}`,
      { incarnation, guests: id === 2 ? [{ guest: 'g', state: 'proven', ...result }] : [] },
    ]),
  ),
});
const only = (...nodes: readonly number[]) => [
  {
    name: 'only',
    restricted: true,
    ordered: false,
    nofailback: false,
    members: nodes.map((node) => ({ node, priority: 1 })),
  },
];
const GUESTS = [{ name: 'big' }, { name: 'small', priority: 1 }, { name: 'there', is: { owner: 2 } }];
const MEMORY = {
  'memory:2': {
    capacityMiB: 8192,
    needs: { 'service:big': 6144, 'service:small': 1024, 'service:there': 4096 },
  },
};
const failedOn = (age: number, atStart?: true) => ({
  failedOn: [{ node: 2, at: NOW - age, why: 'no such file', ...(atStart && { atStart }) }],
});

test.each<readonly [string, Situation, string]>([
  ['a healthy cluster', {}, 'ready'],
  ['a daemon that has just started', { input: { isEarly: true } }, 'checking'],
  ['a late peer', { input: { unsettled: [[2, 'has missed heartbeats']] } }, 'checking: member'],
  ['no other member', { input: { view: view(3, 1, 1) } }, 'not-ready: web: no-node'],
  ['two of three nodes', { nodes: 3, input: { view: view(3, 1, 1, 2) } }, 'not-ready: web: quorum'],
  ['a witness', { quorum: WITNESS, input: { withoutWitness: [1] } }, 'ready'],
  [
    'a survivor without the witness',
    { quorum: WITNESS, input: { withoutWitness: [2] } },
    'not-ready: web: witness',
  ],
  ['no fence method', { unfenced: [1] }, 'not-ready: web: fencing'],
  ['a broken fence device', { records: { 'devices:2': BROKEN } }, 'not-ready: web: fencing'],
  ['a fence device that one survivor reaches', { nodes: 3, records: { 'devices:2': BROKEN } }, 'ready'],
  [
    'an unchecked fence device',
    { input: { self: 2, devices: { faults: [], wasChecked: () => false } } },
    'checking: fencing',
  ],
  ['a lock', { records: { lock: ON } }, 'not-ready: web: lock'],
  ['maintenance', { records: { maintenance: ON } }, 'not-ready: web: maintenance'],
  ['a standby', { records: { 'standby:2': ON } }, 'not-ready: web: standby'],
  ['a standby among three', { nodes: 3, records: { 'standby:2': ON } }, 'ready'],
  ['a frozen service', { services: [{ name: 'web', is: { frozen: true } }] }, 'not-ready: web: frozen'],
  ['a missing unit', { records: lacks('start') }, 'not-ready: web: host'],
  ['a finding from an earlier boot', { records: lacks('start', 'earlier') }, 'ready'],
  ['a finding that only prevents a migration', { records: lacks('migration') }, 'ready'],
  ['a disk that is not checked yet', { services: [DB] }, 'checking: data'],
  ['a current copy', { services: [DB], records: disks(2, {}) }, 'ready'],
  ['a disconnected copy', { services: [DB], records: disks(2, { move: 'stale' }) }, 'not-ready: db: data'],
  [
    'a dependent of a service without data',
    { services: [{ name: 'web', depend: ['service:db'] }, DB], records: disks(2, { start: 'Diskless' }) },
    'not-ready: web db: data',
  ],
  [
    'a diskless owner that reads from the failing node',
    {
      services: [{ ...DB, is: { owner: 2 } }],
      records: { ...disks(2, { start: 'Diskless' }), ...disks(1, { leave: 'the only copy' }) },
    },
    'not-ready: db: data',
  ],
  [
    'an exclusive service that hangs on the survivor',
    {
      services: [{ name: 'web' }, { ...DB, exclusive: 1, is: { owner: 2 } }],
      records: { ...disks(2, { start: 'Diskless' }), ...disks(1, { leave: 'the only copy' }) },
    },
    'not-ready: db web: data rule',
  ],
  [
    'a survivor whose DRBD waits for a fence that fails',
    {
      services: [
        { name: 'web', depend: ['service:db'], is: { owner: 2 } },
        { ...DB, is: { owner: 2 } },
        { name: 'other', is: { owner: 2 } },
      ],
      records: { ...disks(1, {}), 'devices:2': BROKEN },
    },
    'not-ready: web db: fencing',
  ],
  [
    'a survivor whose DRBD waits for a fence without quorum',
    {
      services: [{ ...DB, is: { owner: 2 } }],
      quorum: WITNESS,
      records: disks(1, {}),
      input: { withoutWitness: [2] },
    },
    'not-ready: db: witness',
  ],
  [
    'a survivor whose DRBD is already disconnected, and needs no fence',
    {
      services: [{ ...DB, is: { owner: 2 } }],
      records: { ...disks(1, { move: 'stale' }), 'devices:2': BROKEN },
    },
    'not-ready: fencing',
  ],
  [
    'a survivor with DRBD in maintenance, which does not prevent the fence',
    { services: [{ ...DB, is: { owner: 2 } }], records: { ...disks(1, {}), maintenance: ON } },
    'not-ready: maintenance',
  ],
  [
    'a survivor whose cluster file system waits for a fence that fails',
    {
      services: [
        {
          name: 'fs',
          resources: [{ ...RESOURCE_DEFAULTS, type: 'simfs', name: 'a', id: 'simfs:a' }],
          is: { owner: 2 },
        },
      ],
      unfenced: [1],
    },
    'not-ready: fs: fencing',
  ],
  [
    'a dependent that is listed first',
    { services: [{ name: 'web', depend: ['service:db'] }, { name: 'db' }] },
    'ready',
  ],
  [
    'an exclusive service on the survivor',
    { services: [{ name: 'web' }, { name: 'x', exclusive: 1, is: { owner: 2 } }] },
    'not-ready: web: rule',
  ],
  [
    'a keep_apart group without a free node',
    {
      services: [
        { name: 'a', keepApart: 'g' },
        { name: 'b', keepApart: 'g', is: { owner: 2 } },
      ],
    },
    'not-ready: a: rule',
  ],
  ['a health check that has not run', { services: [{ name: 'web', needs: ['lan'] }] }, 'checking: health'],
  [
    'a failing health check',
    {
      services: [{ name: 'web', needs: ['lan'] }],
      records: {
        'health:2': { boot: bootOf(2), checks: { lan: { ok: false, since: NOW, why: 'no carrier' } } },
      },
    },
    'not-ready: web: health',
  ],
  [
    'a recent failed start',
    { services: [{ name: 'web', is: failedOn(5_000, true) }] },
    'not-ready: web: failed-start',
  ],
  [
    'an old failed start',
    { services: [{ name: 'web', is: failedOn(700_000, true) }] },
    'not-ready: web: failed-start',
  ],
  [
    'a failed migration and a later trial start that has passed',
    { services: [{ ...GUEST, is: { notTo: failedOn(700_000).failedOn } }], records: tried({}) },
    'ready',
  ],
  ['a check without an answer', { records: lacks('start', bootOf(2), true) }, 'unknown: host'],
  ['a passed trial start', { services: [GUEST], records: tried({}) }, 'ready'],
  ['a pending trial start', { services: [GUEST], records: tried({ state: 'pending' }) }, 'checking: host'],
  [
    'a failed trial start without a finding',
    { services: [GUEST], records: tried({ state: 'failed' }) },
    'checking: host',
  ],
  ['no memory figures', { services: [GUEST], records: tried({}, null) }, 'checking: host'],
  [
    'a host of unknown size',
    { services: [GUEST], records: tried({}, { needs: { 'service:web': 1 } }) },
    'checking: host',
  ],
  [
    'a guest of unknown size',
    { services: [GUEST], records: tried({}, { capacityMiB: 2, needs: { 'service:web': 0 } }) },
    'checking: host',
  ],
  [
    'a pending trial start and too little memory',
    {
      services: [GUEST],
      records: {
        ...tried({ state: 'pending' }),
        'memory:2': { capacityMiB: 1, needs: { 'service:web': 2 } },
      },
    },
    'not-ready: web: memory',
  ],
  [
    'a failed start whose cause the trial starts cannot detect',
    { services: [{ ...GUEST, is: failedOn(5_000, true) }], records: tried({ reproduced: NOW - 9_000 }) },
    'not-ready: web: failed-start',
  ],
  [
    'a failed start that a trial start has reproduced and then refuted',
    { services: [{ ...GUEST, is: failedOn(5_000, true) }], records: tried({ reproduced: NOW - 5_000 }) },
    'ready',
  ],
  ['a recent crash', { services: [{ name: 'web', is: failedOn(5_000) }] }, 'ready'],
  ['too little memory', { services: GUESTS, records: MEMORY }, 'not-ready: big: memory'],
  [
    'too little memory, enforced',
    { services: GUESTS, records: MEMORY, config: { overcommit: 1 } },
    'not-ready: big: memory',
  ],
  ['allowed overcommit', { services: GUESTS, records: MEMORY, config: { overcommit: 1.5 } }, 'ready'],
  [
    'a migration',
    {
      services: [
        { name: 'web', is: { state: 'migrating', migration: { to: 2, by: 'picket', since: NOW, why: '' } } },
      ],
    },
    'ready',
  ],
  [
    'a disabled service',
    { services: [{ name: 'web', is: { state: 'disabled', owner: 0 } }], records: lacks('start') },
    'ready',
  ],
  [
    'a domain whose other node is offline',
    {
      nodes: 5,
      domains: only(1, 5),
      services: [{ name: 'web', domain: 'only' }],
      input: { view: view(3, 1, 1, 2, 3, 4) },
    },
    'not-ready: web: domain',
  ],
])('%s', (_, situation, expected) => {
  expect(outcome(situation)).toBe(expected);
});

test('the remedy for a failed start does not migrate a guest that cannot migrate', () => {
  const resources = GUEST.resources.map((one) => ({ ...one, attributes: { migrate: 'never' } }));
  const [cause] = assess({ services: [{ ...GUEST, resources, is: failedOn(5_000, true) }] })[0]?.causes ?? [];
  expect(cause?.fix).toContain('picket relocate service:web node2');
});

test('the shortage of memory covers all services that do not fit', () => {
  expect(assess({ services: GUESTS, records: MEMORY })[0]?.causes[0]?.text).toContain('node2 is 3 GiB short');
});

test('the remedy for a shortage of memory recommends enforcement if cluster.xml has none', () => {
  expect(assess({ services: GUESTS, records: MEMORY })[0]?.causes[0]?.fix).toContain('overcommit="1.0"');
});

test('without enforcement, guests that do not fit are not said to stay down', () => {
  const nodes = assess({ services: GUESTS, records: MEMORY });
  expect(readinessSummary({ state: 'not-ready', nodes })).toContain(
    'on an overcommitted host: node2 is 3 GiB',
  );
});

test('services that are bound to a node are listed, but do not make it unready', () => {
  const services = [
    { name: 'fs', id: 'service:fs@node1', only: 1, instanceOf: 'service:fs' },
    { name: 'usb', domain: 'only' },
    { name: 'fax', depend: ['service:usb'] },
  ];
  expect(assess({ services, domains: only(1) })[0]).toMatchObject({
    state: 'ready',
    down: [],
    bound: ['service:fs@node1', 'service:usb', 'service:fax'],
  });
});

test.each<[string, Situation, string]>([
  ['on the standby', { records: hangs(2) }, 'not-ready: web: storage'],
  ['on the standby before its reboot', { records: hangs(2, [], 'earlier') }, 'ready'],
  ['on the failing node', { records: hangs(1) }, 'ready'],
  [
    'below a guest on the survivor',
    { services: [{ name: 'web', is: { owner: 2 } }], records: hangs(2) },
    'not-ready: web: storage',
  ],
  [
    'below only its CD image',
    { services: [{ name: 'web', is: { owner: 2 } }], records: hangs(2, []) },
    'ready',
  ],
])('storage that hangs %s', (_where, situation, expected) => {
  expect(outcome(situation)).toBe(expected);
});
