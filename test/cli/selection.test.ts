/** Several services on one command line. */
import { expect, test } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { inDependencyOrder } from '#src/apps/cli/selection/dependencies.ts';
import { isServiceAndNode, readNames } from '#src/apps/cli/selection/names.ts';
import { runSelection } from '#src/apps/cli/selection/run.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { createClock } from '#src/host/clock.ts';
import { healthy, service } from '#test/api/sample-status.ts';

const status = healthy({
  services: ['service:web', 'vm:db', 'vm:node1', 'service:store@node1'].map((id) => service(id)),
});

test.each([
  ['web node2', true],
  ['web NODE1', true],
  ['web node1', true],
  ['web typo', true],
  ['web db', false],
  ['web vm:node1', false],
])('whether "%s" is a service and a node: %s', (line, expected) => {
  expect(isServiceAndNode(status, line.split(' '))).toBe(expected);
});

test.each([
  ['web db service:web', undefined, ['service:web', 'vm:db'], undefined],
  ['web store NODE2', undefined, ['service:web', 'service:store'], 'node2'],
  ['web node1', 'node2', ['service:web', 'vm:node1'], 'node2'],
])('"%s" with --to %s', (line, to, services, node) => {
  expect(readNames(status, line.split(' '), to, true)).toEqual({ services, node });
});

test.each([
  ['web db node1', undefined, 'node1 is both a node and a service'],
  ['wbe db bd', undefined, 'unknown service wbe, bd; nothing was changed'],
  ['wbe db node2', undefined, 'Did you mean service:web?'],
  ['web db n3', undefined, 'n3 is neither a service nor a node'],
  ['web node2 db', undefined, 'Specify the node with --to'],
  ['web db', 'node9', 'unknown node node9'],
])('"%s" with --to %s is refused', (line, to, message) => {
  expect(() => readNames(status, line.split(' '), to, true)).toThrow(message);
});

test('a node is a usage error for disable', () => {
  expect(() => readNames(status, ['web', 'node2'], undefined, false)).toThrow(
    expect.objectContaining({ exitCode: 2 }),
  );
});

test.each([
  ['enable', ['vm:db', 'service:web']],
  ['disable', ['service:web', 'vm:db']],
] as const)('%s follows the dependencies, and continues after a failure', async (verb, order) => {
  const services = [
    { id: 'service:web', depend: ['vm:db'] },
    { id: 'vm:db', depend: [] },
  ] as unknown as readonly ServiceConfig[];
  const log: string[] = [];
  const client = {
    async service(command: ServiceCommand) {
      log.push(`begin ${command.service}`);
      await Promise.resolve();
      log.push(`end ${command.service}`);
      if (command.service === order[0]) throw new ControlError('gone', 'no response');
      return { code: 'SUCCESS', message: '', owner: null };
    },
  } as unknown as ControlClient;
  const commands = order.toReversed().map((id) => ({ verb, service: id }));
  const queue = inDependencyOrder(commands, (command) => command, services);
  const codes: string[] = [];
  await runSelection(client, createClock(), { queue, services, status }, (_, { code }) => codes.push(code));
  expect(log).toEqual(order.flatMap((id) => [`begin ${id}`, `end ${id}`]));
  expect(codes).toEqual(['FAIL', 'SUCCESS']);
});
