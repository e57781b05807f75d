/** With rgmanager's `snapshot`, saved memory is restored only once, and never after the disk has changed. */
import { expect, it } from 'vitest';
import { HostError } from '#src/base/ports.ts';
import { LATE, type Script, type ScriptedLibvirt, scriptLibvirt } from './scripted-libvirt.ts';

const OFF = 'shut off';
const RUNS = 'running (booted)';
const IMAGE = '/srv/saved/g';

/** Simulates a directory with these files. `denied` lists the operations that fail. */
function withDirectory(
  script: Script,
  names: readonly string[],
  denied: readonly ('stat' | 'rename')[] = [],
) {
  const there = new Set(names);
  const world = scriptLibvirt(script, { snapshot: '/srv/saved' });
  const deny = (what: 'stat' | 'rename'): void => {
    if (denied.includes(what)) throw new HostError('EACCES', 'permission denied');
  };
  const { ports } = world.operation;
  const files = {
    ...ports.files,
    stat: async (path: string) => {
      deny('stat');
      if (!there.has(path)) return undefined;
      return {
        size: 1,
        mode: 0o600,
        uid: 0,
        kind: path === '/srv/saved' ? ('directory' as const) : ('file' as const),
      };
    },
    rename: async (from: string, to: string) => {
      deny('rename');
      there.delete(from);
      there.add(to);
    },
    remove: async (path: string) => {
      there.delete(path);
    },
  };
  return { ...world, operation: { ...world.operation, ports: { ...ports, files } }, there };
}

const begun = ({ calls }: ScriptedLibvirt): readonly string[] =>
  calls.filter((call) => /^(start|restore)/.test(call));

it('resumes from its image, which is then removed', async () => {
  const world = withDirectory({ domstate: [OFF, RUNS] }, ['/srv/saved', IMAGE]);
  expect(await world.during(world.agent.start(world.operation))).toEqual({ ok: true });
  expect(begun(world)).toEqual([`restore ${IMAGE}.used`]);
  expect([...world.there]).toEqual(['/srv/saved']);
});

it.each([
  [
    'cannot be renamed',
    ['/srv/saved', IMAGE],
    ['rename'] as const,
    /^cannot rename the saved memory \/srv\/saved\/g,/,
  ],
  ['may be in a directory that is not mounted', [], [], /^snapshot directory \/srv\/saved does not exist/],
  ['may be in a directory that cannot be read', ['/srv/saved', IMAGE], ['stat'] as const, /cannot rename/],
])(
  'the guest does not start while an image %s, because a later start would restore it',
  async (_why, files, denied, reason) => {
    const world = withDirectory({ domstate: [OFF, RUNS] }, files, denied);
    expect(await world.during(world.agent.start(world.operation))).toMatchObject({
      ok: false,
      reason: expect.stringMatching(reason),
    });
    expect(begun(world)).toEqual([]);
  },
);

const LOG = `2026-12-18 10:00:00.000+0000: starting up libvirt version: 9.0.0, package: 9.0.0-4
2026-12-18 11:00:00.250+0000: starting up libvirt version: 9.0.0, package: 9.0.0-4
2026-12-18 12:00:00.000+0000: shutting down, reason=shutdown
`;

it.each([
  ['after the last run here, is used', '2026-12-18T11:30:00Z', `restore ${IMAGE}.used`],
  ['before it, is not: the disk has changed', '2026-12-18T10:30:00Z', 'start g --force-boot'],
])('memory that was saved %s', async (_when, saved, call) => {
  const world = withDirectory({ domstate: [OFF, RUNS] }, ['/srv/saved', IMAGE]);
  const { ports } = world.operation;
  const files = { ...ports.files, read: async () => new TextEncoder().encode(LOG) };
  const run: typeof ports.commands.run = async (command, cancel) =>
    command.file === 'stat'
      ? { kind: 'exited', code: 0, stdout: `${Date.parse(saved) / 1000}.000\n`, stderr: '' }
      : ports.commands.run(command, cancel);
  const operation = { ...world.operation, ports: { ...ports, files, commands: { ...ports.commands, run } } };
  expect(await world.during(world.agent.start(operation))).toEqual({ ok: true });
  expect(begun(world)).toEqual([call]);
});

it('a failed save leaves neither a new nor an old image', async () => {
  let state = RUNS;
  const end = () => {
    state = OFF;
    return '';
  };
  const world = withDirectory({ domstate: [() => state], save: [{ error: 'no space' }], shutdown: [end] }, [
    '/srv/saved',
    IMAGE,
  ]);
  expect(await world.during(world.agent.stop(world.operation))).toEqual({ ok: true });
  expect([...world.there]).toEqual(['/srv/saved']);
});

it.each([
  ['is ended, and what it wrote is removed', RUNS, ['/srv/saved']],
  ['counts when it was quicker', 'shut off (saved)', ['/srv/saved', IMAGE]],
])('a save that takes too long %s', async (_what, then, files) => {
  let state = RUNS;
  const world = withDirectory(
    {
      domstate: [() => state],
      save: [
        () => {
          state = 'paused (saving)';
          return LATE;
        },
      ],
      domjobabort: [
        () => {
          state = then;
          return '';
        },
      ],
      shutdown: [
        () => {
          state = OFF;
          return '';
        },
      ],
    },
    ['/srv/saved', IMAGE],
  );
  expect(await world.during(world.agent.stop(world.operation))).toEqual({ ok: true });
  expect([...world.there]).toEqual(files);
});
