/** The guest commands and the migration checks while their parts are stopped, and what other parts must not request. */
import { expect, test } from 'vitest';
import { runningCluster } from '#test/cluster/support/cluster.ts';

async function pair() {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'a' }] });
  const [n1, n2] = [1, 2].map((id) => world.host(id).daemon);
  if (n1 === undefined || n2 === undefined) throw new Error('a daemon is not running');
  return { world, n1, n2 };
}

test('a guest command fails with the cause, and a stored definition can still be requested', async () => {
  const { n1 } = await pair();
  n1.breakParts(['guests']);
  const failure = /picket guest failed on node1 .* restarted automatically.*journalctl/;
  await expect(n1.guests.look([])).rejects.toThrow(failure);
  await expect(n1.guests.add({ name: 'g', drbd: [], dryRun: true, who: 'me' })).rejects.toThrow(failure);
  await expect(n1.guests.edit({ name: 'g', text: '', dryRun: true, who: 'me' })).rejects.toThrow(failure);
  expect(n1.guests.waits()).toEqual([]);
  expect(await n1.guests.definition('g')).toMatchObject({ code: 'NOSERVICE' });
});

test('a peer whose part is stopped is reported as not responding', async () => {
  const { world, n1, n2 } = await pair();
  n2.breakParts(['guests']);
  const found = Promise.resolve(n1.guests.devices('g'));
  await world.run(1_000);
  expect((await found).nodes).toMatchObject([
    { node: 'node1', problem: '' },
    {
      node: 'node2',
      absence: 'no-response',
      problem: expect.stringContaining('picket guest failed on node2'),
    },
  ]);
});

test.each(['applyConfig', 'commitEdit'])('only the guest commands may request %s', async (action) => {
  const { n1 } = await pair();
  await expect(n1.core.act('migrations', action, [{}])).rejects.toThrow(
    "must not execute an operator's command",
  );
});
