/**
 * Every setting that can hold a secret has a different one, and programs print all their input. No secret may appear in
 * any output of a daemon.
 */
import { expect, test } from 'vitest';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { Program } from '#src/sim/processes.ts';
import { SERVICE_PROGRAM } from '#src/sim/services.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { FENCE_PROGRAM } from '#test/simulator/power.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import { asked, eventsOf, statusOf } from '../support/cluster.ts';

const NOT_RUNNING = 7;
const ATTRIBUTES = {
  passwd: 'planted-0',
  psk: 'planted-1',
  command: 'run --password=planted-2 --to=x',
  env: 'A=b PGPASSWORD=planted-3',
  options: 'username=u,password=planted-4',
  url: 'https://hooks.example.com/planted-5',
  check: 'curl http://me:planted-6@localhost/',
};

test('no secret leaves the daemon, regardless of what its programs print', async () => {
  const resource = { ...RESOURCE_DEFAULTS, type: 'sim', name: 'db', id: 'sim:db', attributes: ATTRIBUTES };
  const plain = clusterConfig({ nodes: 2, services: [{ name: 'web', resources: [resource] }] });
  const nodes = plain.nodes.map((node) => ({
    ...node,
    fence: node.fence.map((method) => ({
      ...method,
      devices: (method.devices ?? []).map((device) => ({ ...device, attributes: { passwd: 'planted-7' } })),
    })),
  }));
  const health = [
    { name: 'disks', kind: 'script', target: '/bin/health', interval: 5_000, timeout: 1_000 } as const,
  ];
  const notify = [{ kind: 'program', target: '/bin/tell', events: ['*'], timeout: 1_000 } as const];
  const outputs: string[] = [];
  const printSecrets: Program = ({ command, exit }) => {
    const { args, env, input } = command;
    if (args[0] === 'monitor') exit(NOT_RUNNING);
    else exit(1, '', `\u001b[2J\u202e${JSON.stringify({ args, env, input })}`);
  };
  const programs = new Map<string, Program>([
    [SERVICE_PROGRAM, printSecrets],
    [FENCE_PROGRAM, printSecrets],
    ['/bin/health', ({ exit }) => exit(1, '', `cluster.xml: ${Object.values(ATTRIBUTES).join(' ')}`)],
    [
      '/bin/tell',
      ({ command, exit }) => {
        outputs.push(JSON.stringify(command));
        exit(0);
      },
    ],
  ]);
  const world = createWorldFrom({ ...plain, nodes, health, notify }, 1, () => programs);
  world.powerOnAll();
  const state = () => world.host(1).daemon?.status().services[0]?.state;
  await world.until('no node can start it', () => state() === 'stopped' || state() === 'failed', 120_000);
  const command = { verb: 'enable', service: 'service:web', who: 'root' } as const;
  const answer = await asked(world, world.host(1).daemon?.service(command));
  expect(answer.code).not.toBe('SUCCESS');
  const explained = await asked(world, world.host(1).daemon?.explain('service:web'));
  world.host(2).powerOff('fence');
  await world.until('a fence has failed', () =>
    eventsOf(world, 1).some(({ name }) => name === 'fence.failed'),
  );

  const events = eventsOf(world, 1);
  const all = JSON.stringify([statusOf(world, 1), events, answer, explained, outputs, world.log.lines]);
  for (const name of ['resource.start-failed', 'health.failed', 'fence.failed'])
    expect(events.find((event) => event.name === name)?.message, name).toContain('***');
  expect(outputs.join('')).toContain('***');
  expect(all.match(/.{0,80}planted-\d/g) ?? []).toEqual([]);
  expect(all).not.toMatch(/\\u001b|\u202e/);
});
