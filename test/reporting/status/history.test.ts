/** The events of real nodes have the parts that a service's history needs. */
import { expect, test } from 'vitest';
import { serviceHistory } from '#src/views/history.ts';
import { asked, eventsOf, runningCluster } from '#test/cluster/support/cluster.ts';

test('a start, a recovery and a stop are folded', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web' }] });
  const service = 'service:web';
  world.services.crash(service, 1);
  await world.run(60_000);
  await asked(world, world.host(1).daemon?.service({ verb: 'disable', service }));
  await world.run(5_000);
  expect(serviceHistory(eventsOf(world, 1), service).map(({ message }) => message)).toEqual([
    expect.stringMatching(/ started on node1 in [^:]+: \w/),
    expect.stringMatching(/ failed on node1: /),
    expect.stringMatching(/ restarted on node1 in [^:]+$/),
    expect.stringMatching(/ was disabled and stopped on node1 in [^:]+: disable requested by an operator$/),
  ]);
});
