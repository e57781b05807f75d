/** The details in `picket status` must not distract from the cause of a problem. */
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { rejoinAdvice } from '#src/conditions/reported-remedies.ts';
import { offlineReason } from '#src/views/derived/redundancy.ts';
import { statusText } from '#src/views/status/text.ts';
import { TONES } from '#src/views/web/tones.ts';
import { healthy, NOW, node, reporting, service, worded, wounded } from '#test/api/sample-status.ts';

const text = (status: StatusDocument): string => statusText(status, { palette: TONES, width: 400 });
const ARMED = { armed: 'yes', why: '', proven: null } as const;

test('a service of a lost node is down since the loss, not since its start', () => {
  const nodes = [node(1), node(2, { standing: 'lost', since: NOW - 12_000 })];
  const services = [service('service:db', { owner: 'node2', since: NOW - 600_000 })];
  expect(text({ ...wounded(), nodes, services })).toMatch(
    /owner lost .*\(12 s ago\) +waiting for node2 to be fenced/,
  );
});

test('a fenced node is not shown as late', () => {
  const shown = (peer: 'up' | 'late'): string =>
    text(healthy({ nodes: [node(1), node(2, { standing: 'fenced', peer })] }));
  expect(shown('late')).toMatch(/node2 +fenced since /);
  expect(shown('up')).toMatch(/node2 +fenced since .*, with recent heartbeats/);
});

test('the time of a retry is not presented as the end of the wait', () => {
  const wait = worded('legacy.wait', 'it fails', {
    since: NOW,
    until: NOW + 5_000,
    ends: [{ text: 'it succeeds', steps: [] }],
  });
  expect(text(healthy(reporting(wait)))).toContain('deadline at ');
  expect(text(healthy(reporting({ ...wait, retries: true })))).toContain('retry at ');
});

test('fencing is not shown as available for a node that has left, or while this node waits for its peer', () => {
  const { view } = healthy();
  const nodes = [node(1, { fencing: ARMED }), node(2, { fencing: ARMED, standing: 'left', peer: 'left' })];
  const left = text(healthy({ nodes, view: view && { ...view, members: ['node1'] } }));
  expect(left).toContain('picketd was stopped');
  expect(left).not.toContain('can be fenced');
  const both = [node(1, { fencing: ARMED }), node(2, { fencing: ARMED })];
  expect(text(healthy({ nodes: both }))).toContain('can be fenced');
  expect(text(healthy({ nodes: both, view: null, state: 'joining' }))).not.toContain('can be fenced');
});

test('a node that lost its view is not shown as joining, and a full disk is reported once', () => {
  const steps = [{ command: ['df'], on: 'node2' }];
  const shown = text(
    healthy({
      view: null,
      state: 'joining',
      viewEnded: NOW - 5_000,
      ...reporting(
        worded('legacy.wait', 'no space', { since: NOW, steps }),
        worded('disk.low', 'no space: df', { steps }),
      ),
    }),
  );
  expect(shown).toContain('no view of the cluster since ');
  expect(shown).not.toContain('joining');
  expect(shown.match(/no space/g)).toHaveLength(1);
});

test('"all links up" is not shown while a link is down', () => {
  const links = node(2).links.map((link, index) => ({ ...link, up: index > 0 }));
  expect(text(healthy({ nodes: [node(1), node(2, { links })] }))).not.toContain('all links up');
});

test('a flapping service is marked', () => {
  const unsteady = { node: 'node1', since: NOW - 9_000, count: 3, last: NOW, why: 'it ended' };
  expect(text(healthy({ services: [service('service:web', { unsteady })] }))).toContain('started [flapping]');
});

test('the reason why a node is offline does not repeat how it rejoins', () => {
  const { text: back, steps } = rejoinAdvice('node2', true);
  expect(offlineReason(node(2, { why: `it went; ${back}`, summary: 'it went', steps }))).toBe('it went');
});

test('a node that has never joined has no time', () => {
  const nodes = [node(1), node(2, { standing: 'never', peer: 'unknown', why: 'never seen' })];
  expect(text(healthy({ nodes }))).toMatch(/node2 +never seen$/m);
});
