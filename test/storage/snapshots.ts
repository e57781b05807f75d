/** The snapshot commands for the guest web in the model. */
import { expect } from 'vitest';
import { dataDisks } from '#src/admin/backup/restore/present-disks.ts';
import { planSnapshotDelete } from '#src/admin/backup/snapshot/delete.ts';
import { planRevert } from '#src/admin/backup/snapshot/revert.ts';
import { planSnapshot, type SnapshotSource } from '#src/admin/backup/snapshot/take.ts';
import type { Export } from '#src/admin/backup/source/protocol.ts';
import { fail } from '#src/admin/storage/node.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { guestsOf } from '#src/config/guests.ts';
import { firmwareFilesOf, firmwareOn, withFirmware } from './copies.ts';
import { configOf } from './model/daemon.ts';
import { GIB, type World } from './model/state.ts';
import { succeed } from './worlds.ts';

export const COPY = 'copy of nbd+unix:///vda?socket=/run/export';

/** With `failure`, the export turns out to be invalid after it was read. */
export function guestSnapshot(failure?: string): Planner {
  return async (cluster) => {
    const { definition = '' } = await cluster.client.guests.definition('web');
    const exported: Export = {
      uuid: '',
      time: '2026-01-31T02:00:00.000Z',
      consistency: 'frozen',
      files: [
        { role: 'definition', name: 'domain.xml', base64: btoa(definition) },
        { role: 'nvram', name: 'nvram.fd', base64: btoa('saved') },
        { role: 'tpm', name: 'tpm-tpm2_tpm2-00.permall', base64: btoa('saved') },
      ],
      disks: dataDisks(definition).map(({ target }) => ({ target, virtualSize: 2 * GIB })),
      warnings: [],
    };
    const source: SnapshotSource = {
      preview: async () => exported,
      read: (work) =>
        work(exported, '/run/export').then(() => (failure === undefined ? exported : fail(failure))),
    };
    return planSnapshot(cluster, 'web', source, {});
  };
}

export function guestRevert(undo = false): Planner {
  return (cluster) => planRevert(cluster, 'web', { undo, shutdownTimeout: 20_000 });
}

export function snapshotDelete(keepDisks = false): Planner {
  return (cluster) => planSnapshotDelete(cluster, 'web', keepDisks);
}

export function editGuest({ hosts }: World, from: string | RegExp, to: string): void {
  for (const { definitions } of hosts)
    definitions.set('web', definitions.get('web')?.replace(from, to) ?? '');
}

/** Takes a snapshot, and then changes the definition and the firmware state. */
export async function withSnapshot(world: World): Promise<World> {
  editGuest(world, '</os>', `<nvram>${firmwareFilesOf('web')[0]}</nvram></os>`);
  editGuest(world, '</devices>', "<tpm><backend type='emulator' version='2.0'/></tpm></devices>");
  await succeed(world, guestSnapshot());
  editGuest(world, '</name>', '</name><title>upgraded</title>');
  withFirmware(world);
  return world;
}

/** Whenever web could start, all of its state belongs to one set. Returns whether that is the snapshot. */
export function expectOneSet({ clusterXml, hosts, away }: World): boolean | undefined {
  const guest = guestsOf(configOf(clusterXml)).get('web');
  if (guest === undefined) return undefined;
  const states = hosts
    .filter(({ name, definitions }) => name !== away && definitions.has('web'))
    .flatMap((host) => [
      ...firmwareOn(host, 'web').map((content) => ({ saved: true, present: false })[content ?? '']),
      !host.definitions.get('web')?.includes('upgraded'),
      /drbd3|web-s1/.test(host.definitions.get('web') ?? ''),
    ]);
  if (guest.drbd.length > 0) states.push(guest.drbd.includes('web-s1'), !guest.drbd.includes('web'));
  if (new Set(states).size > 1) expect.fail(`web has a mix of both sets: ${states}`);
  return states[0];
}
