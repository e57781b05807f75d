/** The worst states are conditions, and all views agree on them, also across versions. */
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { statusMetrics } from '#src/reporting/metrics/status-metrics.ts';
import { clusterFindings } from '#src/views/doctor/cluster.ts';
import { check } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const WEB = 'service:web';

function failToStop(world: World): void {
  for (const node of [1, 2]) world.services.behave(WEB, node, { stop: 'fail' });
  world.apply({ kind: 'operator', node: 1, verb: 'restart', service: WEB });
}

async function statusAfter(cause: (world: World) => void, nodes = 2): Promise<StatusDocument> {
  const world = await runningCluster({ nodes, services: [{ name: 'web' }] });
  await world.run(70_000);
  cause(world);
  await world.run(90_000);
  const status = JSON.parse(JSON.stringify(statusOf(world, 1))) as StatusDocument;
  world.end();
  return status;
}

/** The document as a daemon without states reports it. */
function withoutStates(status: StatusDocument): StatusDocument {
  return { ...status, conditions: (status.conditions ?? []).filter(({ kind }) => kind !== 'state') };
}

function views(status: StatusDocument) {
  return {
    verdict: check(status),
    text: statusText(status, { palette: palette(), width: 120 }),
    page: pageView(status, []),
    findings: clusterFindings(status, [status]),
  };
}

const SITUATIONS: readonly [string, string, readonly string[], (world: World) => void, number?][] = [
  ['a healthy cluster', 'OK', [], () => {}],
  ['a failed stop', 'CRITICAL', ['service.failed'], failToStop],
  [
    'a service that an operator stopped',
    'CRITICAL',
    ['service.down'],
    (world) => world.apply({ kind: 'operator', node: 1, verb: 'stop', service: WEB }),
  ],
  [
    'a frozen service',
    'WARNING',
    ['service.unmanaged', 'failover.not-ready'],
    (world) => world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: WEB }),
  ],
  [
    'a peer that has left',
    'WARNING',
    ['redundancy.lost', 'node.offline', 'failover.not-ready'],
    (world) => world.apply({ kind: 'leave', node: 2 }),
  ],
  [
    'a lost peer that cannot be fenced',
    'CRITICAL',
    ['node.lost', 'redundancy.lost', 'fence.unarmed', 'failover.not-ready'],
    (world) => {
      world.power.setMode(2, 'fails');
      world.apply({ kind: 'power-off', node: 2 });
    },
  ],
  [
    'a loss of quorum',
    'CRITICAL',
    ['quorum.missing', 'service.unknown', 'redundancy.lost', 'node.offline', 'node.offline'],
    (world) => {
      world.power.setMode(1, 'fails');
      world.apply({ kind: 'isolate', node: 1 });
    },
    3,
  ],
];

test.each(SITUATIONS)('%s is %s in every view', async (_, state, codes, cause, nodes = 2) => {
  const status = await statusAfter(cause, nodes);
  const states = status.conditions?.filter(({ kind }) => kind === 'state');
  expect(states?.map(({ code }) => code)).toEqual(codes);
  for (const code of codes) expect(JSON.stringify(statusMetrics(status))).toContain(`"code":"${code}"`);
  for (const { text } of states ?? []) expect(status.warnings).not.toContain(text);

  const shown = views(status);
  const isCritical = state === 'CRITICAL';
  expect(shown.verdict.state).toBe(state);
  expect(/^CRITICAL /m.test(shown.text)).toBe(isCritical);
  expect(shown.page.troubles.some(({ tone }) => tone === 'bad')).toBe(isCritical);
  if (isCritical) expect(shown.findings.map(({ severity }) => severity)).toContain('error');
  expect(views(withoutStates(status))).toEqual(shown);
});

test('a state that only a newer daemon defines is not ignored', async () => {
  const newer = {
    code: 'new.state',
    kind: 'state',
    severity: 'error',
    area: 'disk',
    text: 'x',
    steps: [],
  } as const;
  const status = { ...(await statusAfter(() => {})), conditions: [newer] };
  expect(check(status)).toMatchObject({ state: 'WARNING', reasons: ['x'] });
  expect(clusterFindings(status, [status])).toContainEqual(expect.objectContaining({ code: 'new.state' }));
});
