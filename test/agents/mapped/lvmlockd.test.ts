/** What comes before a shared volume group is activated: lvmlockd runs, and the group has locks. */
import { expect, it } from 'vitest';
import type { Agent, Operation, OperationResult } from '#src/agents/agent.ts';
import { withLvmlockd } from '#src/agents/mapped/lvmlockd.ts';

interface Host {
  /** Lock type of the group; empty for a group of one host. */
  readonly locks: string;
  /** What fails, by program. */
  readonly fails?: Readonly<Record<string, string>>;
}

/** `steps`: programs that change something, and the activation, in their order. */
async function start({ locks, fails = {} }: Host): Promise<{ result: OperationResult; steps: string[] }> {
  const steps: string[] = [];
  let type = locks;
  const agent = withLvmlockd({
    async start(): Promise<OperationResult> {
      steps.push('activated');
      return { ok: true };
    },
  } as unknown as Agent);
  const run = async ({ file }: { file: string }): Promise<object> => {
    if (file === 'vgs') return { kind: 'exited', code: 0, stdout: `  ${type}\n`, stderr: '' };
    steps.push(file);
    const stderr = fails[file] ?? '';
    if (file === 'vgchange' && stderr === '') type = 'dlm';
    return { kind: 'exited', code: stderr === '' ? 0 : 5, stdout: '', stderr };
  };
  const result = await agent.start({
    resource: { type: 'clvm', name: 'vg1', attributes: {} },
    service: 'service:storage@n1',
    nodeName: 'n1',
    timeout: 3_000,
    ports: { commands: { run } },
  } as unknown as Operation);
  return { result, steps };
}

it('a shared group is activated once lvmlockd runs', async () => {
  expect(await start({ locks: 'dlm' })).toEqual({ result: { ok: true }, steps: ['systemctl', 'activated'] });
});

it('a group that is not shared gets its locks first', async () => {
  const steps = ['systemctl', 'vgchange', 'activated'];
  expect(await start({ locks: '' })).toEqual({ result: { ok: true }, steps });
});

it('a group that can not get any is not activated, and one line has the way out', async () => {
  const fails = { vgchange: '  Changing VG vg1 lock type not allowed with active LVs\n' };
  const { result, steps } = await start({ locks: '', fails });
  expect(steps).not.toContain('activated');
  const reason = /^volume group "vg1" has no locks.*with active LVs.*vgchange --activate n vg1$/;
  expect(result).toMatchObject({ ok: false, reason: expect.stringMatching(reason) });
});

it('without lvmlockd nothing is activated, and its package is named', async () => {
  const fails = { systemctl: 'Failed to start lvmlockd.service: Unit lvmlockd.service not found.\n' };
  expect(await start({ locks: 'dlm', fails })).toMatchObject({
    result: { ok: false, reason: expect.stringContaining('lvm2-lockd') },
    steps: ['systemctl'],
  });
});
