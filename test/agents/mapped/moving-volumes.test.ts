/** The LVM commands for a volume that migrates with its guest. */
import { expect, it } from 'vitest';
import { movingVolumes } from '#src/agents/mapped/moving-volumes.ts';
import type { Agent, Operation } from '#src/config/agent.ts';

const started: Operation[] = [];
const agent = movingVolumes({
  start: async (operation: Operation) => {
    started.push(operation);
    return { ok: true };
  },
} as unknown as Agent);

function operation(
  attributes: Readonly<Record<string, string>>,
  code = 0,
): Operation & { readonly ran: string[] } {
  const ran: string[] = [];
  const commands = {
    async run({ file, args }: { readonly file: string; readonly args: readonly string[] }) {
      ran.push([file, ...args].join(' '));
      return { kind: 'exited', code, stdout: '', stderr: 'LV locked by other host: vg1/web0' };
    },
  };
  const resource = {
    type: 'clvm',
    name: 'web0',
    attributes: { activation_mode: 'exclusive', ...attributes },
  };
  return { resource, ports: { commands }, runDirectory: '/run/picket', ran } as unknown as ReturnType<
    typeof operation
  >;
}

it('the source converts the lock on the volume or the whole group to a shared lock', async () => {
  const volume = operation({ vg_name: 'vg1', lv_name: 'web0' });
  expect(await agent.lend?.(volume)).toEqual({ ok: true });
  expect(volume.ran).toEqual(['lvchange --activate sy vg1/web0']);
  const group = operation({});
  await agent.lend?.(group);
  expect(group.ran).toEqual(['vgchange --activate sy web0']);
});

it('an LVM error is reported', async () => {
  expect(await agent.lend?.(operation({}, 5))).toEqual({
    ok: false,
    reason: 'vgchange: “LV locked by other host: vg1/web0” (exit code 5)',
    timedOut: false,
  });
});

it('the target activates the volume in shared mode', async () => {
  await agent.share?.(operation({}));
  expect(started.at(-1)?.resource.attributes).toMatchObject({ activation_mode: 'shared' });
});
