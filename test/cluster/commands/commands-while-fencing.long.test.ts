/** Concurrent commands on a failing service with slow agents: the last command wins, and every command returns. */
import { expect, test } from 'vitest';
import type { CommandResult, ServiceVerb } from '#src/api/types/commands.ts';
import { prefers, runningCluster, serviceOn } from '#test/cluster/support/cluster.ts';
import { thorough } from '#test/runner/full-length.ts';

const PLAN = {
  nodes: 3,
  services: [{ name: 'a', domain: 'first' }],
  domains: [prefers('first', 1, 2, 3)],
};
const VERBS = ['enable', 'disable', 'stop', 'restart', 'relocate', 'freeze', 'thaw'] as const;
const SEEDS = Array.from({ length: thorough ? 12 : 1 }, (_, index) => index + 1);

test.each(SEEDS)('seed %i', async (seed) => {
  const world = await runningCluster(PLAN, seed);
  const { dice } = world;
  const issued: {
    readonly verb: ServiceVerb;
    readonly result: Promise<CommandResult>;
    answer?: CommandResult;
  }[] = [];
  const issue = (verb: ServiceVerb): (typeof issued)[number] => {
    const daemon = world.host(dice.pick([1, 2, 3])).daemon;
    if (daemon === undefined) throw new Error('there is no daemon');
    const command = { verb, result: daemon.service({ verb, service: 'a', who: 'root' }) };
    issued.push(command);
    void command.result.then((answer) => Object.assign(command, { answer }));
    return command;
  };
  for (let round = 0; round < 12; round++) {
    for (const { id } of world.hosts) {
      const manner = (): 'slow' | 'ok' | 'fail' => dice.pick(['slow', 'slow', 'ok', 'fail']);
      world.services.behave('service:a', id, { start: manner(), stop: dice.chance(0.5) ? 'slow' : 'ok' });
    }
    if (dice.chance(0.4))
      for (const node of world.where('service:a')) world.services.crash('service:a', node);
    for (let count = dice.between(0, 3); count > 0; count--) issue(dice.pick(VERBS));
    await world.run(dice.between(0, 6_000));
  }
  for (const { id } of world.hosts) world.services.behave('service:a', id, { stop: 'slow' });
  for (const verb of ['thaw', 'enable'] as const) {
    issue(verb);
    await world.run(120_000);
  }
  expect(world.where('service:a')).toHaveLength(1);
  // The last commands often arrive while the service is recovering.
  for (const node of world.where('service:a')) world.services.crash('service:a', node);
  await world.run(dice.between(0, 14_000));
  issue(dice.pick(VERBS.filter((verb) => verb !== 'freeze')));
  await world.run(100);
  const last = issue(dice.chance(0.5) ? 'disable' : 'enable');
  await world.run(17 * 60_000);
  expect(issued.filter(({ answer }) => answer === undefined).map(({ verb }) => verb)).toEqual([]);
  const { state } = serviceOn(world, 1, 'service:a');
  const summary = issued.map(({ verb, answer }) => `${verb} ${answer?.code} ${answer?.message}`).join('\n');
  expect(last.answer?.code, summary).toMatch(/^(?:SUCCESS|RUN)$/);
  expect(state, summary).toBe(last.verb === 'disable' ? 'disabled' : 'started');
  expect(world.where('service:a')).toHaveLength(last.verb === 'disable' ? 0 : 1);
});
