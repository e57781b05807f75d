/** A guest that QEMU paused because its storage is full. */
import { expect, it } from 'vitest';
import { writeHandoverNote } from '#src/agents/vm/handover-note.ts';
import { createVmAgent } from '#src/agents/vm/vm.ts';
import { LATE, type Script, scriptLibvirt } from './scripted-libvirt.ts';

const PAUSED = 'paused (I/O error)';
const WAITING = {
  status: 'degraded',
  reason: expect.stringContaining('no space left for disk vdb (/nas/g.raw)'),
  fullImages: ['/nas/g.raw'],
};
const DOMAIN = `<domain><name>g</name><devices>
  <disk type="file"><source file="/nas/g.raw"/><target dev="vdb"/></disk>
</devices></domain>`;

function fullGuest(script: Script = {}) {
  const libvirt = scriptLibvirt({
    domstate: [PAUSED],
    dumpxml: [DOMAIN],
    domblkerror: ['vdb: no space\n'],
    ...script,
  });
  const { agent, operation, calls, during } = libvirt;
  return {
    ...libvirt,
    monitor: (by = agent) => during(by.monitor({ ...operation, periodic: true }, 0)),
    resumes: () => calls.filter((call) => call === 'resume g').length,
  };
}

it('is reported with the name of the disk, and events do not cause a loop of resumes', async () => {
  const { monitor, resumes } = fullGuest();
  expect(await monitor()).toEqual(WAITING);
  expect(await monitor()).toEqual(WAITING);
  expect(resumes()).toBe(1);
});

it('continues when there is space', async () => {
  const { monitor, resumes } = fullGuest({ domstate: [PAUSED, 'running (unpaused)'] });
  expect(await monitor()).toEqual({ status: 'running', reason: '' });
  expect(resumes()).toBe(1);
});

it.each([{ probe: true }, { probe: false }])('is left alone by a single check: %j', async (kind) => {
  const { agent, operation, during, resumes } = fullGuest();
  expect(await during(agent.monitor({ ...operation, ...kind }, 0))).toEqual(WAITING);
  expect(resumes()).toBe(0);
});

it.each([
  ['vda: unspecified error\nvdb: no space\n', 'failed'],
  [LATE, 'unknown'],
])('is not resumed if libvirt reports the errors %j', async (errors, status) => {
  const { monitor, resumes } = fullGuest({ domblkerror: [errors] });
  expect(await monitor()).toMatchObject({ status });
  expect(resumes()).toBe(0);
});

it('is not resumed after Picket has paused it, even by a later daemon', async () => {
  const { agent, operation, during, monitor, resumes } = fullGuest();
  await during(Promise.resolve(agent.migration?.control(operation, 'pause')));
  expect(await monitor()).toEqual(WAITING);
  expect(await monitor(createVmAgent())).toEqual(WAITING);
  expect(resumes()).toBe(0);
});

it.each([{ role: 'target' }, { role: 'source', guest: 'running' }] as const)(
  'is not resumed as the $role of an unfinished migration',
  async (note) => {
    const { operation, monitor, resumes } = fullGuest();
    await writeHandoverNote(operation, note);
    expect(await monitor()).toMatchObject({ status: 'failed' });
    expect(resumes()).toBe(0);
  },
);
