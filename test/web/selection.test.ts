/** Commands for services that depend on each other, against a simulated cluster. */
import { expect, test } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { createCommandHandler } from '#src/apps/web/orders/handler.ts';
import type { Clock } from '#src/base/ports.ts';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';

const ALL = ['service:ui', 'service:app', 'service:db'];

/** `plans` replaces the coordinator's plans. */
async function dependentServices(plans?: Partial<ControlClient['plans']>) {
  const world = await runningCluster({
    nodes: 3,
    services: [
      { name: 'db' },
      { name: 'app', depend: ['service:db'] },
      { name: 'ui', depend: ['service:app'] },
    ],
  });
  const client = {
    status: async () => statusOf(world, 1),
    service: (command: ServiceCommand) => world.host(1).daemon?.service(command),
    plans: plans ?? {
      move: (command) => asked(world, Promise.resolve(world.host(1).daemon?.plans.move(command))),
      standby: (command) => asked(world, Promise.resolve(world.host(1).daemon?.plans.standby(command))),
    },
  } as ControlClient;
  const timers = new Set<() => void>();
  const clock: Clock = {
    now: () => world.now,
    wall: () => world.now,
    after(_, callback) {
      timers.add(callback);
      return () => timers.delete(callback);
    },
  };
  const handler = createCommandHandler(
    client,
    clock,
    () => world.config.services,
    () => {},
  );
  const give = (verb: string, services: readonly string[], answer?: string) =>
    handler.give({ args: ['picket', verb], services, answer, digest: undefined, who: 'erika', started() {} });
  return {
    world,
    standby: async (node: string) => {
      const request = {
        services: undefined,
        answer: undefined,
        digest: undefined,
        who: 'erika',
        started() {},
      };
      return (await handler.give({ args: ['picket', 'standby', node], ...request }))?.text;
    },
    plan: async (verb: string, ...services: readonly string[]) => (await give(verb, services))?.text,
    async run(verb: string, ...services: readonly string[]) {
      await give(verb, services, 'yes');
      await world.until('the command has finished', () => {
        for (const callback of timers) if (timers.delete(callback)) callback();
        return handler.view([])[0]?.state !== 'running';
      });
      return handler.view([])[0]?.text.join('');
    },
  };
}

test.each(['disable', 'restart'])('the confirmation of %s lists the dependent services', async (verb) => {
  const { plan } = await dependentServices();
  expect(await plan(verb, 'service:db')).toContain(
    'service:app and service:ui depend on it and will also be stopped',
  );
  expect(await plan(verb, 'service:ui')).not.toContain('also');
});

test('a selection is enabled in the order of its dependencies', async () => {
  const { plan, run } = await dependentServices();
  expect(await run('disable', ...ALL)).toBe('3 of 3 succeeded');
  expect(await plan('enable', ...ALL)).toMatch(/^service:db will be enabled and started.\nservice:app /);
  expect(await run('enable', ...ALL)).toBe('3 of 3 succeeded');
});

test.each(['move', 'restart'])('a %s of a selection starts each service once', async (verb) => {
  const { world, run } = await dependentServices();
  expect(await run(verb, ...ALL)).toBe('3 of 3 succeeded');
  expect(world.services.starts).toHaveLength(6);
});

test('the confirmation does not promise to move a frozen or disabled service', async () => {
  const { plan, run } = await dependentServices();
  await run('disable', 'service:ui');
  await run('freeze', 'service:db');
  expect(await plan('move', 'service:db', 'service:ui')).toMatch(
    /^Stay:\n {2}service:db .*frozen.*\n {2}service:ui.*disabled/,
  );
});

test('the confirmations of a move and a standby name the targets that the coordinator would choose', async () => {
  const { world, plan, standby } = await dependentServices();
  const owner = statusOf(world, 1).services[0]?.owner ?? '';
  for (const text of [await plan('move', 'service:db'), await standby(owner)])
    for (const id of ALL) expect(text).toMatch(new RegExp(`${id}.* from ${owner} to node\\d`));
});

test('a coordinator that provides no plan still allows a move and a standby', async () => {
  const refuse = async () =>
    ({ code: 'FAIL', message: 'no plan', owner: null, moves: [], stays: [], warnings: [] }) as const;
  const { plan, run, standby } = await dependentServices({ move: refuse, standby: refuse });
  expect(await plan('move', 'service:db')).toContain('service:app and service:ui depend on it');
  expect(await standby('node1')).toContain('provided no plan');
  expect(await run('move', ...ALL)).toBe('3 of 3 succeeded');
});
