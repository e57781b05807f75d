/** Prerequisites for activating a shared volume group: lvmlockd is running, and the group has locking enabled. */
import { expect, it } from 'vitest';
import { withLvmlockd } from '#src/agents/mapped/lvmlockd.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';

interface Host {
  /** The lock type of the group; empty for a local group. */
  readonly locks: string;
  /** Error messages, keyed by the program that fails. */
  readonly fails?: Readonly<Record<string, string>>;
}

/** `steps` lists the programs that change something, and the activation, in order. */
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

it('locking is enabled first for a group that is not shared', async () => {
  const steps = ['systemctl', 'vgchange', 'activated'];
  expect(await start({ locks: '' })).toEqual({ result: { ok: true }, steps });
});

it('a group is not activated if locking cannot be enabled, and the error includes the remedy', async () => {
  const fails = { vgchange: '  Changing VG vg1 lock type not allowed with active LVs\n' };
  const { result, steps } = await start({ locks: '', fails });
  expect(steps).not.toContain('activated');
  const reason = /^cannot enable locking for volume group "vg1".*with active LVs.*vgchange --activate n vg1$/;
  expect(result).toMatchObject({ ok: false, reason: expect.stringMatching(reason) });
});

it('without lvmlockd nothing is activated, and the error names its package', async () => {
  const fails = { systemctl: 'Failed to start lvmlockd.service: Unit lvmlockd.service not found.\n' };
  expect(await start({ locks: 'dlm', fails })).toMatchObject({
    result: { ok: false, reason: expect.stringContaining('lvm2-lockd') },
    steps: ['systemctl'],
  });
});

it.each([
  ['service:storage@n1', ['lvchange vg1/new', 'lvchange vg1/new', 'stopped']],
  ['service:web', ['stopped']],
])(
  'only the stop of the storage releases the volume of an interrupted command (%s)',
  async (service, expected) => {
    const steps: string[] = [];
    const agent = withLvmlockd({ stop: async () => ({ ok: steps.push('stopped') > 0 }) } as unknown as Agent);
    const run = async ({ file, args }: { file: string; args: string[] }): Promise<object> => {
      if (file === 'lvs')
        return { kind: 'exited', code: 0, stdout: '  images picket\n  new    picket,picket_incomplete\n' };
      // The volume is still open at the first attempt.
      return { kind: 'exited', code: steps.push(`${file} ${args.slice(3)}`) === 1 ? 5 : 0 };
    };
    const after = (_delay: number, callback: () => void) => {
      queueMicrotask(callback);
      return () => {};
    };
    const result = await agent.stop({
      resource: { type: 'clvm', name: 'vg1', attributes: {} },
      service,
      nodeName: 'n1',
      timeout: 60_000,
      ports: { commands: { run }, files: { list: async () => [] }, clock: { now: () => 0, after } },
    } as unknown as Operation);
    expect([result, steps]).toEqual([{ ok: true }, expected]);
  },
);
