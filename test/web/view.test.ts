/** The data that the page shows: the text of `picket status`, with its commands marked. */
import { expect, test } from 'vitest';
import type { FenceStatus } from '#src/api/types/fencing-status.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { problemSections } from '#src/views/status/problems.ts';
import type { RichText, Trouble } from '#src/views/web/model.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { richTextOf } from '#src/views/web/rich-text.ts';
import { TONES } from '#src/views/web/tones.ts';
import { healthy, NOW, node, reporting, service, worded, wounded } from '#test/api/sample-status.ts';
import { SITUATIONS } from '../cli/status-situations.ts';

const plain = (message: RichText): string =>
  message.map((part) => (typeof part === 'string' ? part : `[${part.line}]`)).join('');

/** A problem as plain lines of text. */
const reports = ({ tone, what, details }: Trouble): readonly string[] => [
  `${tone}: ${plain(what)}`,
  ...details.flatMap(({ title, text }) => (title === 'Since:' ? [] : `${title} ${plain(text)}`)),
];

test('the lost node comes first with its remedy, followed by earlier failures', () => {
  const view = pageView(wounded(), []);
  expect(view).toMatchObject({ tone: 'bad', verdict: 'CRITICAL' });
  expect(view.reasons).toEqual([
    'node2 is lost and not fenced yet (1 service waiting)',
    '1 service failed: service:old',
    expect.stringMatching(/^no redundancy: node2 offline since/),
    'node2 cannot be fenced',
  ]);
  expect(view.troubles.map(reports)).toEqual([
    [
      'bad: node2 is lost, and fencing failed',
      'Cause: ipmi_n02: wrong password',
      expect.stringMatching(/^Impact: /),
      expect.stringMatching(/^Until: /),
      'Or: when you have verified that node2 is off, run: [picket confirm-down node2]',
    ],
    [
      'bad: service:old has failed on node1',
      'Cause: stop of process:old timed out after 20 s; clean up on node1, then: picket disable service:old',
    ],
  ]);
  expect(view.nodes).toMatchObject([
    { name: 'node1', tone: 'good', state: 'member', links: [{ up: true }, { up: true }] },
    { name: 'node2', tone: 'bad', state: 'lost', links: [{ up: false }, { up: false }] },
  ]);
  expect(view.services.find(({ id }) => id === 'service:db')).toMatchObject({
    node: 'node2',
    state: 'owner lost',
  });
});

test('a node without a view does not show the fence that it started before losing the fence race', () => {
  const status = wounded();
  expect(pageView(status, []).fences.rows).not.toEqual([]);
  const alone = pageView({ ...status, view: null, lastFailover: undefined }, []);
  expect([alone.fences.rows, alone.failovers]).toEqual([[], []]);
});

test('a node that was fenced because of a full disk is not expected to rejoin automatically', () => {
  const status = wounded();
  const nodes = status.nodes.map((one) => (one.local ? one : { ...one, standing: 'fenced' as const }));
  const lastFailover = {
    id: '2-2',
    node: 'node2',
    at: NOW,
    asked: false,
    services: [],
    notice: null,
    delay: 0,
    fence: 200,
    start: null,
    why: 'cannot write /var/lib/picket/ledger: no space left on device (ENOSPC)',
  };
  const { troubles } = pageView({ ...status, nodes, lastFailover, ...reporting() }, []);
  expect(troubles.flatMap(reports)).toContainEqual(
    expect.stringMatching(/its disk was full.*\[picket status\]/),
  );
});

test.each(Object.keys(SITUATIONS))(
  '%s: each service appears once, under an existing node or under none',
  (name) => {
    const status = (SITUATIONS[name] ?? healthy)();
    const view = pageView(status, []);
    expect(view.services.map(({ id }) => id).sort()).toEqual(status.services.map(({ id }) => id).sort());
    const places = new Set([...status.nodes.map((node) => node.name), '']);
    expect(view.services.filter(({ node }) => !places.has(node))).toEqual([]);
  },
);

test('a migration shows its progress and is not a problem', () => {
  const migration = {
    to: 'node2',
    by: 'operator',
    since: NOW - 9_000,
    percent: 43,
    words: '1.2 GiB left',
  } as const;
  const view = pageView(
    healthy({
      services: [service('vm:web', { state: 'migrating', migration })],
      ...reporting(worded('migration.running', 'vm:web migrates', { service: 'vm:web', since: NOW - 9_000 })),
    }),
    [],
  );
  expect(view.services).toMatchObject([
    { percent: 43, owner: 'node1 > node2', why: expect.stringContaining('1.2 GiB') },
  ]);
  expect(view.troubles).toMatchObject([{ tone: 'plain', isProblem: false }]);
  expect(view.tone).toBe('good');
});

test('an earlier failover is described like the most recent one', () => {
  const began = NOW - 3_600_000;
  const fence: FenceStatus = {
    id: '5-2',
    node: 'node2',
    state: 'fenced',
    by: 'node1',
    method: 'ipmi',
    began,
    ended: began + 2_000,
    attempts: 0,
    lastError: '',
    evidence: 'status read off twice',
    agentMs: 1_500,
  };
  const event = (sequence: number, after: number, name: string, more: object = {}) => ({
    sequence,
    at: began + after,
    name,
    node: 'node2',
    failover: '5-2',
    message: name,
    ...more,
  });
  const events = [
    event(1, -100, 'peer.dead', { data: { silentFor: 5_000 } }),
    event(2, 0, 'node.lost'),
    event(3, 2_000, 'node.fenced'),
    event(4, 2_100, 'service.starting', { service: 'service:web', node: 'node1' }),
    event(5, 3_000, 'service.started', { service: 'service:web', node: 'node1' }),
  ];
  const [failover] = pageView(healthy({ fences: [fence] }), events).failovers;
  expect(failover?.spans.map(({ name, ms }) => `${name} ${ms}`)).toEqual([
    'notice 5100',
    'delay 500',
    'fence 1500',
    'start 1000',
  ]);
  expect(failover).toMatchObject({ id: '5-2', open: false, text: expect.stringContaining('web → node1') });
});

test('commands are matched in full, and a command that the text does not mention is appended', () => {
  const steps = [picket('enable', 'service:web'), picket('enable', 'service:web2'), picket('unlock')];
  const message = richTextOf('try picket enable service:web2, then picket enable service:web.', steps);
  expect(plain(message)).toBe(
    'try [picket enable service:web2], then [picket enable service:web].[picket unlock]',
  );
  const [, command] = richTextOf('on node2: systemctl start picket', [
    { command: ['systemctl', 'start', 'picket'], on: 'node2' },
  ]);
  expect(command).toMatchObject({ on: 'node2', given: false });
});

test('external text is reduced to one line without control characters', () => {
  const why = 'a\n<b>\u202eb\u001b[31m';
  const { services } = pageView(
    healthy({ services: [service('service:web', { state: 'failed', why })] }),
    [],
  );
  expect(JSON.stringify(services)).not.toMatch(/\\n|\\u00|\u202e/);
});

test('a lock is reported once', () => {
  const { view } = healthy();
  const wait = worded('cluster.locked', 'the cluster is locked', { since: NOW });
  const locked = healthy({
    locked: { who: 'root', since: NOW },
    ...reporting(wait),
    view: view && { ...view, mayStart: false, reason: 'the cluster is locked' },
  });
  expect(pageView(locked, []).troubles).toHaveLength(1);
});

test('a link that is down on this node is not shown as down on the peer', () => {
  const nodes = [node(1), node(2)].map((one) => ({
    ...one,
    links: one.links.map((link, index) => ({ ...link, up: index > 0 })),
  }));
  const down = pageView(healthy({ nodes }), []).nodes.map(({ links }) => links.some(({ up }) => !up));
  expect(down).toEqual([true, false]);
});

test('a completed failover is listed for an hour with follow-up commands, and is not a problem', () => {
  const times = { notice: 5_000, delay: 0, fence: 300, start: null };
  const after = (ago: number) =>
    pageView(
      healthy({
        services: [],
        lastFailover: { id: '2-1', node: 'node2', asked: false, at: NOW - ago, ...times, services: [] },
      }),
      [],
    );
  expect(after(60_000).tone).toBe('good');
  expect(after(60_000).troubles.map(reports)).toEqual([
    [
      expect.stringMatching(/^plain: node2 stopped responding at [\d:]+$/),
      'Details: 5.0 s detection, 0.3 s fence',
      expect.stringMatching(/rejoined at.*\[picket why node2\].*\[journalctl /),
    ],
  ]);
  expect(after(3_600_000).troubles).toEqual([]);
});

test.each(Object.keys(SITUATIONS))(
  '%s: the page has each problem of picket status, with the same labels',
  (name) => {
    const status = (SITUATIONS[name] ?? healthy)();
    const letters = (text: string): string => text.replaceAll(/\W/g, '');
    const page = pageView(status, []).troubles.map(({ what, details }) =>
      letters(plain(what) + details.map(({ title, text }) => title + plain(text)).join('')),
    );
    const blocks = problemSections(status, { palette: TONES, width: 200 }).map((lines) => lines.join(' '));
    for (const block of blocks.filter((one) => /^[A-Z]/.test(one)))
      expect(page).toContainEqual(expect.stringContaining(letters(block.replace(/^[A-Z]+/, ''))));
  },
);

test('a failover is no longer in progress once its fence was canceled', () => {
  const status = wounded();
  const isOpen = (fences: readonly FenceStatus[]) => {
    const times = { notice: 5_000, delay: null, fence: null, start: null };
    const lastFailover = {
      id: fences[0]?.id ?? '',
      node: 'node2',
      asked: false,
      at: NOW,
      services: [],
      ...times,
    };
    return pageView({ ...status, fences, lastFailover }, []).failovers[0]?.open;
  };
  expect(isOpen(status.fences)).toBe(true);
  expect(isOpen(status.fences.map((one) => ({ ...one, state: 'called-off', ended: NOW })))).toBe(false);
});

test('a drain, a return and a migration each have the command that cancels them', () => {
  const facts = { service: 'vm:web', node: 'node1', since: NOW };
  const conditions = [
    condition('standby.draining', { node: 'node1', ids: ['vm:web'], since: NOW }),
    condition('reboot.pending', {
      ...facts,
      node: 'node2',
      who: '',
      cause: 'a stop failed',
      reset: advise`reset it`,
    }),
    condition('return.pending', { ...facts, cause: undefined }),
    condition('migration.running', { ...facts, from: 'node1', to: 'node2', progress: '', isCanceled: false }),
  ];
  const { troubles } = pageView(healthy({ conditions }), []);
  expect(troubles.flatMap(({ action }) => (action?.given ? action.line : []))).toEqual([
    'picket online node1',
    'picket online node1 --stay',
    'picket migrate --cancel vm:web',
  ]);
});

test('a yielded service is a warning with its cause, and not an outage', () => {
  const services = [service('vm:test', { state: 'stopped', owner: null, yieldedTo: ['vm:db'] })];
  const view = pageView(healthy({ services }), []);
  expect(view.services).toMatchObject([{ state: 'stopped [yielded]', tone: 'careful' }]);
  expect(view.troubles.map(reports)).toEqual([
    [
      'careful: vm:test is stopped for a more important service',
      'Cause: it yields to vm:db, and no other node is free',
      'Until: a node is free; it then starts automatically',
    ],
  ]);
});

test.each(Object.keys(SITUATIONS))(
  '%s: a problem shows each label once, with its cause, impact and first fix',
  (name) => {
    for (const { details } of pageView((SITUATIONS[name] ?? healthy)(), []).troubles) {
      const shown = details.filter(({ isFolded }) => !isFolded);
      const titles = shown
        .map(({ title }) => title)
        .filter((title, index, all) => title !== 'Or:' || index > all.indexOf('Fix:'));
      expect(titles).toEqual([...new Set(titles)]);
      expect(titles.filter((title) => ['Or:', 'Since:', 'Next:'].includes(title))).toEqual([]);
      for (const label of ['Cause:', 'Impact:', 'Fix:'])
        expect(shown.find(({ title }) => title === label)).toBe(details.find(({ title }) => title === label));
    }
  },
);

test.each([
  ['is not a problem', 60_000, false],
  ['is a problem once it has stalled', 5 * 3_600_000, true],
])('a drain %s', (_name, age, isProblem) => {
  const conditions = [condition('standby.draining', { node: 'node1', ids: ['vm:web'], since: NOW - age })];
  expect(pageView(healthy({ conditions }), []).troubles).toMatchObject([{ tone: 'careful', isProblem }]);
});

test.each([
  ['is not a problem', 60_000, false],
  ['is a problem once it has been forgotten', 5 * 3_600_000, true],
])('a standby %s', (_name, age, isProblem) => {
  const nodes = [node(1), node(2, { standby: { who: 'root', since: NOW - age } })];
  expect(pageView(healthy({ nodes }), []).troubles).toMatchObject([{ key: 'redundancy', isProblem }]);
});

test('an outage is a problem', () => {
  expect(pageView(wounded(), []).troubles).toMatchObject([{ isProblem: true }, { isProblem: true }]);
});
