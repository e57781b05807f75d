/** A pushed service whose state no node can determine is resolved like any other, and the reason is reported. */
import { describe, expect, test } from 'vitest';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { follows, nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN = { nodes: 3, services: [{ name: 'web', resources: [res('ip')] }] };

test.each([[[1]], [[1, 2]], [[2, 3]], [[1, 2, 3]]])('on nodes %j', async (unclear) => {
  const world = await runningCluster(PLAN, 3);
  for (const node of unclear) world.services.behave('service:odd', node, { monitor: 'fail', start: 'fail' });
  const next = nextVersion(world.config, 2, [...world.config.services, svc('odd', res('odd'))]);
  const pushed = world.host(1).daemon?.config.push({ text: configText(next), who: 'root', why: '' });
  const result = await asked(world, pushed, 90_000);
  expect(result.ok).toBe(true);
  await world.until('all checks have finished', () => {
    const { state } = serviceOn(world, 1, 'service:odd');
    return unclear.length === 3 ? state === 'stopped' || state === 'recovering' : state === 'started';
  });
  const doesNotStart = expect.stringMatching(/is active on .*; 1 service did not start: service:odd$/);
  if (unclear.length === 3) {
    expect(result.message).toEqual(doesNotStart);
    expect(result.problems).toEqual([expect.stringMatching(/^service:odd did not start: .*node1/)]);
  } else expect(result.problems).toEqual([]);
});

describe('when the stop also fails', () => {
  const broken = { monitor: 'fail', stop: 'fail' } as const;
  const guest = { ...svc('g', res('g')), id: 'vm:g', kind: 'vm' as const };

  /** The service is already running on node `home`, and is pushed while node `other` is broken. */
  async function foundRunning() {
    const world = await runningCluster({ ...PLAN, services: [...PLAN.services, guest] }, 3);
    const [home = 0] = world.where('vm:g');
    const other = (home % 3) + 1;
    const all = world.config.services;
    const without = all.filter(({ id }) => id !== 'vm:g');
    await push(world, 1, nextVersion(world.config, 2, without));
    await world.until('it is forgotten', () => follows(world, 2));
    world.services.behave('vm:g', other, broken);
    expect(await push(world, 1, nextVersion(world.config, 3, all))).toMatchObject({ ok: true });
    expect(serviceOn(world, 1, 'vm:g')).toMatchObject({ state: 'started', owner: `node${home}` });
    return { world, home, other, without };
  }

  function confirmOff(world: World, service: string) {
    const command = { verb: 'disable', service, althoughUnclear: true } as const;
    return asked(world, world.host(1).daemon?.service(command));
  }

  test('a copy that runs elsewhere is adopted, and is not restarted while the state is unknown', async () => {
    const { world, home, other } = await foundRunning();
    const begun = world.services.starts.length;
    world.services.crash('vm:g', home);
    await world.until('it is to be restarted', () => serviceOn(world, 1, 'vm:g').state === 'starting');
    await world.run(10_000);
    expect(world.services.starts.slice(begun)).toEqual([]);
    expect(statusOf(world, 1).waits.map(({ what }) => what)).toEqual([
      `vm:g is waiting to be started: checking whether it is still running on node${other}`,
    ]);
    world.services.behave('vm:g', other, {});
    await world.until('it runs again', () => serviceOn(world, 1, 'vm:g').state === 'started');
    expect(world.services.starts.slice(begun)).toEqual([`vm:g@${home}`]);
  });

  test('the service can be removed, but is not forgotten until an operator confirms that node', async () => {
    const { world, other, without } = await foundRunning();
    // Its resource moves to another service, so the guest cannot be left running.
    const next = nextVersion(world.config, 4, [...without, svc('heir', res('g'))]);
    expect(await push(world, 1, next)).toMatchObject({ ok: true });
    await world.until('the service has failed', () => serviceOn(world, 1, 'vm:g').state === 'failed');
    expect(serviceOn(world, 1, 'vm:g').owner).toBe(`node${other}`);
    const later = nextVersion(world.config, 5, [...next.services, svc('new', res('new'))]);
    expect(await push(world, 1, later)).toMatchObject({ ok: true });
    expect(serviceOn(world, 1, 'service:new').state).toBe('started');
    expect(serviceOn(world, 1, 'service:heir').state).toBe('stopped');
    expect(await confirmOff(world, 'vm:g')).toMatchObject({ code: 'SUCCESS' });
    await world.until('all follow', () => follows(world, 5));
    expect(statusOf(world, 1).services.map(({ id }) => id)).not.toContain('vm:g');
  });

  test('a service that is not known to run anywhere is failed, and an operator can remove it', async () => {
    const world = await runningCluster(PLAN, 3);
    const { services } = world.config;
    for (const node of [1, 2]) world.services.behave('service:odd', node, broken);
    await push(world, 1, nextVersion(world.config, 2, [...services, svc('odd', res('odd'))]));
    expect(serviceOn(world, 1, 'service:odd').state).toBe('failed');
    expect(await confirmOff(world, 'odd')).toMatchObject({ code: 'SUCCESS' });
    const removed = await push(world, 1, nextVersion(world.config, 3, services));
    expect(removed).toMatchObject({ ok: true, problems: [] });
    expect(statusOf(world, 1).services.map(({ id }) => id)).toEqual(['service:web']);
  });
});
