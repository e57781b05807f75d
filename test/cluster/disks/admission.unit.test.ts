/** Each examination of a disk can cost a process, so the starts of a takeover repeat none that still proves something. */
import { expect, test } from 'vitest';
import { admit } from '#src/cluster/disks/admission.ts';
import { createLocalUsers } from '#src/cluster/disks/local-users.ts';
import { createDiskSurvey } from '#src/cluster/disks/survey.ts';
import { createDiskIdentities } from '#src/preflight/disks/identity.ts';

function host(devices: Record<string, number>) {
  const examined: string[] = [];
  const time = { now: 0 };
  const clock = { now: () => time.now, after: () => () => {} };
  const identities = createDiskIdentities({
    clock,
    nodeName: 'n1',
    files: {
      read: async () => undefined,
      list: async () => [],
      async device(path: string) {
        examined.push(path);
        return { resolved: path, number: devices[path] };
      },
    },
  } as never);
  const base = { clock, ledger: () => new Map(), config: () => ({ nodes: [] }), identities };
  const local = createLocalUsers({
    ...base,
    self: { id: 1, name: 'n1' },
    libvirt: async () => undefined,
  } as never);
  const sources = { ...base, local, configured: { list: () => [], load: async () => {} } };
  const deps = { ...sources, survey: createDiskSurvey(sources as never) };
  const user = (source: string) => ({
    id: `vm:${source}`,
    service: source,
    node: 'n1',
    disks: [{ source, access: 'exclusive' }],
  });
  const start = (source: string, began = time.now) =>
    admit(deps as never, { ...user(source), stage: 'claiming' } as never, { timeout: 0, began });
  return { examined, time, identities, start };
}

test('each disk is examined once, and a second name of an open disk is still refused', async () => {
  const devices = { '/dev/a': 1, '/dev/b': 2, '/dev/c': 1 };
  const { examined, time, identities, start } = host(devices);
  await identities.require(['/dev/a'], 1_000);
  expect(await start('/dev/a')).toEqual({ ok: true });
  time.now += 5_000;
  // The first guest keeps the device that it has opened.
  devices['/dev/a'] = 3;
  expect(await start('/dev/b')).toEqual({ ok: true });
  expect(await start('/dev/c')).toMatchObject({ ok: false, diskInUse: true });
  expect(examined).toEqual(['/dev/a', '/dev/b', '/dev/c']);
});

test('an examination from before the start proves nothing, because the storage may have been activated since', async () => {
  const devices = { '/dev/a': 1, '/dev/b': 2 };
  const { time, identities, start } = host(devices);
  await start('/dev/a');
  await identities.require(['/dev/b'], 1_000);
  time.now += 1;
  devices['/dev/b'] = 1;
  expect(await start('/dev/b')).toMatchObject({ ok: false, diskInUse: true });
});

test('the disk of an earlier start is examined again', async () => {
  const { examined, time, start } = host({ '/dev/a': 1, '/dev/b': 2 });
  await start('/dev/a');
  time.now += 20_000;
  await start('/dev/b');
  expect(examined).toEqual(['/dev/a', '/dev/b', '/dev/a']);
});
