/** Resolves a service name that has no type prefix. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import type { ServiceCommand } from '#src/api/types/commands.ts';
import { serviceCommand } from '#src/apps/cli/services/command.ts';

async function restart(service: string, there: readonly string[]): Promise<string> {
  const client = {
    service: async ({ service: id }: ServiceCommand) =>
      there.includes(id)
        ? { code: 'SUCCESS', message: 'restarted', owner: null }
        : { code: 'NOSERVICE', message: `unknown service ${id}`, owner: null },
  };
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  await serviceCommand(client as ControlClient, { verb: 'restart', service }, { quiet: true });
  return String(write.mock.lastCall?.[0]).trimEnd();
}

test('a service takes precedence over a guest of the same name', async () => {
  expect(await restart('web', ['service:web', 'vm:web'])).toBe('service:web: restarted');
});

test('the name refers to a guest if no service has it', async () => {
  expect(await restart('web', ['vm:web'])).toBe('vm:web: restarted');
});

test.each([
  ['web', []],
  ['service:web', ['vm:web']],
])('%s is not found among %j', async (name, there) => {
  await expect(restart(name, there)).rejects.toThrow('unknown service service:web');
});
