/** The upgrade of two hosts alone, whose storage and guest the release has created. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { asOperator, createBareHosts, DEVICE, guestCreate, IMAGE, initCluster, shell } from './bare-hosts.ts';
import { lastConsoles } from './cluster.ts';
import type { VmLab } from './lab.ts';
import { peerOf } from './scenarios.ts';
import { inSync } from './storage-hosts.ts';
import {
  expectBuilds,
  GUEST,
  installRelease,
  type Observation,
  observe,
  TIMING,
  upgrade,
} from './upgrade-scenario.ts';

let lab: VmLab;
let before: Observation;

beforeAll(async () => {
  lab = await createBareHosts();
  await installRelease(lab, lab.nodes);
  await initCluster(lab, TIMING);
  await asOperator(lab, `picket disk init ${DEVICE} --yes`);
  await asOperator(lab, guestCreate(GUEST, `--disk 8M --image ${IMAGE}`));
  await shell(lab, 'n1', inSync(GUEST));
  before = await observe(lab);
  expect(before).toMatchObject({ brokenCounts: [], fences: [] });
  await expectBuilds(lab, []);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab, 12_000));
});
afterAll(() => lab?.destroy());

test('the first host is upgraded, and status shows the mixed cluster', async () => {
  await upgrade(lab, 'n1');
  expect.soft(await observe(lab)).toEqual(before);
  await expectBuilds(lab, ['n1']);
  expect(await shell(lab, 'n1', 'picket status')).toContain('Versions:');
});

test('the second host is upgraded', async () => {
  await upgrade(lab, 'n2');
  expect.soft(await observe(lab)).toEqual(before);
  await expectBuilds(lab, lab.nodes);
  expect(await shell(lab, 'n1', 'picket status')).not.toContain('Versions:');
});

test('the guest that the release started migrates live', async () => {
  await shell(lab, 'n1', `picket migrate ${GUEST}`);
  expect(await observe(lab)).toEqual({ ...before, owner: peerOf(before.owner) });
});
