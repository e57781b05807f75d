/** The files that the libvirt hook reads: the guests in cluster.xml, and those that this daemon is starting. */
import { expect, test } from 'vitest';
import { createGuestNotes } from '#src/cluster/guests/hook-notes.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

function notes(disk = new Map<string, string>()) {
  const files = {
    read: async (path: string) => (disk.has(path) ? Buffer.from(disk.get(path) ?? '') : undefined),
    writeDurably: async (path: string, data: Uint8Array) => void disk.set(path, Buffer.from(data).toString()),
    makeDirectory: async () => {},
    remove: async (path: string) => void disk.delete(path),
    list: async (directory: string) =>
      [...disk.keys()]
        .filter((path) => path.startsWith(`${directory}/`))
        .map((path) => path.slice(directory.length + 1)),
  };
  return { disk, notes: createGuestNotes(files, { state: '/state', run: '/run/guests' }, SILENT) };
}

test('a note exists while any start is in progress, and none remains after a crash', async () => {
  const { disk, notes: own } = notes();
  await own.admit('web', 'start');
  await own.admit('web', 'start');
  await own.done('web', 'start');
  expect([...disk.keys()]).toEqual(['/run/guests/web.start']);
  await own.done('web', 'start');
  expect([...disk.keys()]).toEqual([]);

  await own.admit('db', 'start');
  await notes(disk).notes.begin();
  expect([...disk.keys()]).toEqual([]);
});

test('the note for an incoming migration does not allow a start, and each note names its owner', async () => {
  const { disk, notes: own } = notes(new Map([['/proc/self/stat', '7 (picketd) S 1 ...']]));
  await own.begin();
  await own.admit('web', 'coming');
  await own.admit('db', 'start');
  await own.done('web', 'start');
  disk.delete('/proc/self/stat');
  expect([...disk]).toEqual([
    ['/run/guests/web.coming', '7 (picketd) S 1 ...'],
    ['/run/guests/db.start', '7 (picketd) S 1 ...'],
  ]);
});

test('a guest name cannot escape the directory', async () => {
  const { disk, notes: own } = notes();
  await own.admit('../../etc/passwd', 'start');
  expect([...disk.keys()]).toEqual([]);
});

test('the list has every guest with its service', async () => {
  const { disk, notes: own } = notes();
  const config = clusterConfig({ nodes: 2, services: [{ name: 'b' }, { name: 'a' }] });
  const services = config.services.map((service) => ({
    ...service,
    resources: service.resources.map((one) => ({ ...one, type: 'vm', name: `guest-${service.name}` })),
  }));
  await own.managed({ services });
  expect(disk.get('/state/managed')).toBe('# format 1\nguest-a\tservice:a\nguest-b\tservice:b\n');
  await own.managed({ services: [] });
  expect(disk.get('/state/managed')).toBe('# format 1\n');
});
