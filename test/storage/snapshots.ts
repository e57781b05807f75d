/** The snapshot commands for the guest web in the model. */

import { expect } from 'vitest';
import { dataDisks } from '#src/admin/backup/restore/present-disks.ts';
import { type CopyOrder, copySnapshot } from '#src/admin/backup/snapshot/copy.ts';
import { planSnapshotDelete } from '#src/admin/backup/snapshot/delete.ts';
import { planRevert } from '#src/admin/backup/snapshot/revert.ts';
import { type Copier, planSnapshot } from '#src/admin/backup/snapshot/take.ts';
import type { Export } from '#src/admin/backup/source/protocol.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import { success } from '#src/admin/storage/plan.ts';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { guestsOf } from '#src/config/guests.ts';
import { firmwareFilesOf, firmwareOn, withFirmware } from './copies.ts';
import { configOf } from './model/daemon.ts';
import { GIB, type World } from './model/state.ts';
import { succeed } from './worlds.ts';

export const COPY = 'copy of nbd+unix:///vda?socket=/run/export';

interface Options {
  readonly guests?: readonly string[] | 'all';
  /** The export of web turns out to be invalid after it was read. */
  readonly failure?: string;
  /** Receives the copies instead of running them. */
  readonly postponed?: Planner[];
  /** The copy of this guest cannot start. */
  readonly refused?: string;
}

async function exportOf({ client }: Cluster, guest: string): Promise<Export> {
  const { definition = '' } = await client.guests.definition(guest);
  return {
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
}

async function copy(cluster: Cluster, order: CopyOrder, failure: string | undefined): Promise<void> {
  const exported = await exportOf(cluster, order.guest);
  await copySnapshot(cluster, order, {
    read: (work) =>
      work(exported, '/run/export').then(() => (failure === undefined ? exported : fail(failure))),
    inTurn: (work) => work(),
    patiently: async (work) => work({ ...cluster, config: good((await cluster.client.config.show()).text) }),
    started() {},
    progress() {},
  });
}

/** The background copies follow the command as further steps, so that an injected crash can hit them too. */
export function guestSnapshot({ guests = ['web'], failure, postponed, refused }: Options = {}): Planner {
  return async (cluster) => {
    const orders: CopyOrder[] = [];
    const copier: Copier = {
      preview: async (guest) => ({ ...(await exportOf(cluster, guest)), node: cluster.local.name }),
      async start(order) {
        if (order.guest === refused) fail('the guest is migrating');
        if (postponed === undefined) orders.push(order);
        postponed?.push(async (later) => ({
          steps: [{ text: 'Copy', run: () => copy(later, order, failure) }],
          result: success('copied'),
        }));
        return exportOf(cluster, order.guest);
      },
    };
    const plan = await planSnapshot(cluster, guests === 'all' ? undefined : guests, copier, {});
    async function run(): Promise<void> {
      for (const order of orders) await copy(cluster, order, failure);
    }
    return { ...plan, steps: [...plan.steps, { text: 'Copy', run }] };
  };
}

export function guestRevert(undo = false): Planner {
  return (cluster) => planRevert(cluster, 'web', { undo, shutdownTimeout: 20_000 });
}

export function snapshotDelete(keepDisks = false): Planner {
  return (cluster) => planSnapshotDelete(cluster, ['web'], keepDisks);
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
