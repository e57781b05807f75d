/** A notification about a problem includes the matching conditions of the status. */
import { expect, test } from 'vitest';
import type { Notification } from '#src/reporting/alerts/notifier.ts';
import type { Program } from '#src/sim/processes.ts';
import { isWhole } from '#test/cluster/support/cluster.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';

test('notifications about a lost node and its failed fence include the conditions and their remedies', async () => {
  const sent: Notification[] = [];
  const variables = new Map<string, Readonly<Record<string, string>> | undefined>();
  const receive: Program = ({ command, exit }) => {
    const notification = JSON.parse(String(command.input)) as Notification;
    sent.push(notification);
    variables.set(notification.event.name, command.env);
    exit(0);
  };
  const notify = [{ kind: 'program', target: '/bin/page', events: ['*'], timeout: 1_000 } as const];
  const config = { ...clusterConfig({ nodes: 2, services: [{ name: 'web' }] }), notify };
  const world = createWorldFrom(config, 1, () => new Map([['/bin/page', receive]]));
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  world.power.setMode(2, 'fails');
  world.apply({ kind: 'power-off', node: 2 });
  await world.until('the failed fence is reported', () => variables.has('fence.failed'));

  const first = (name: string) => sent.find(({ event }) => event.name === name);
  expect(first('service.started')).toMatchObject({ severity: 'info', conditions: [] });
  expect(first('node.lost')).toMatchObject({
    severity: 'error',
    conditions: [{ area: 'fencing', node: 'node2' }],
  });
  expect(first('fence.failed')).toMatchObject({
    severity: 'error',
    conditions: [{ code: 'fence.failed', node: 'node2' }],
  });
  expect(variables.get('fence.failed')).toMatchObject({
    PICKET_SEVERITY: 'error',
    PICKET_CONDITIONS: expect.stringContaining('picket confirm-down node2'),
  });
});
