/** n1 fails together with the witness, so the watchdog resets n2. Each test continues from the previous one. */
import { readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Code } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { silence } from '#test/lab/faults.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { bootsDuring, type Client, startClient } from '#test/lab/pair/client.ts';
import { GUESTS } from '#test/lab/pair/guest.ts';
import { guestsOn, HOSTS } from '#test/lab/pair/pair.ts';
import { failoverReady, spreadGuests } from '#test/lab/pair/trial.ts';
import { until } from '#test/lab/until.ts';
import { asOperator } from './bare-hosts.ts';
import { obtainVirtualPair, type VirtualPair } from './virtual-pair.ts';

const COMMAND = 'picket drbd use-data --all n2 --confirm-down';
/** These writes take at least 40 s, which is longer than the watchdog's lease and timeout together. */
const WRITES_BEYOND_LEASE = 160;

let pair: VirtualPair;
/** The client of n1's guest, and then that of n2's. */
let clients: readonly Client[] = [];
/** The records that only n1 has. */
let lost: readonly string[] = [];
let survivorBoot = '';
let hasFailed = false;

beforeAll(async () => {
  pair = await obtainVirtualPair('witness');
});
beforeEach(({ skip }) => {
  if (hasFailed) skip();
});
afterEach(async ({ task }) => {
  for (const client of clients) client.close();
  if (task.result?.state !== 'fail') return;
  hasFailed = true;
  console.error(await pair.logs());
});
afterAll(() => pair?.destroy());

const witness = (action: 'start' | 'stop') => pair.shell(WITNESS, `systemctl ${action} picket-witness`);

async function writes(when: string, count = 10): Promise<void> {
  const waits = clients.map(({ acknowledged }) => {
    const wanted = acknowledged.length + count;
    return until(`${count} writes ${when}`, () => acknowledged.length >= wanted || undefined, pair.deadline);
  });
  await Promise.all(waits);
}

async function connectClients(): Promise<void> {
  const names = await spreadGuests(pair, HOSTS);
  clients = names.map((name) => startClient(`${pair.prefix}client`, GUESTS[name] ?? ''));
  await writes('before the fault');
}

function lostRecords(): Promise<readonly (readonly string[])[]> {
  for (const client of clients) client.readBack();
  return Promise.all(clients.map((client) => until('the records', client.lost, pair.deadline)));
}

function reported(code: Code): Promise<Condition> {
  const find = async () => (await pair.status('n2'))?.conditions?.find((one) => one.code === code);
  return until(`${code} on n2`, find, pair.deadline, undefined, pair.pollMs);
}

async function loseHostAndWitness(): Promise<void> {
  const machine = await pair.lab.machineEvents('n2');
  try {
    await witness('stop');
    await silence(pair.prefix, [pair.lab.bmcAddress('n1')]);
    await pair.powerOff('n1');
    await machine.wait('RESET', 180_000);
  } finally {
    machine.close();
  }
  survivorBoot = await pair.lab.reach('n2');
}

async function restoreHost(): Promise<void> {
  await silence(pair.prefix, []);
  await pair.powerOn('n1');
}

test('when the witness returns, the guests start without an operator and have all their writes', async () => {
  await connectClients();
  await loseHostAndWitness();
  await witness('start');
  await writes('after the return of the witness');
  expect(await lostRecords()).toEqual([[], []]);
  expect(clients.map(({ acknowledged }) => bootsDuring(acknowledged))).toEqual([1, 1]);
  await restoreHost();
});

test('without the witness, one command starts the guests, also from an Outdated copy', async () => {
  await connectClients();
  await pair.setLink('n2', 'lan1', 'down');
  const isOutdated = async () =>
    (await pair.shell('n2', 'cat /proc/drbd')).includes('ds:Outdated/') || undefined;
  await until('an Outdated copy on n2', isOutdated, pair.deadline, undefined, 2_000);
  await writes('without replication');
  await loseHostAndWitness();

  const advice = JSON.stringify(await reported('drbd.undecided'));
  expect(advice).toContain(COMMAND);
  expect(advice).toContain('everything that n1 has written alone would be lost');
  console.log(await pair.shell('n2', `${COMMAND} --yes`));
  await writes('after the command', WRITES_BEYOND_LEASE);
  const [ofPeer = [], own] = await lostRecords();
  lost = ofPeer;
  expect(lost).not.toEqual([]);
  expect(own).toEqual([]);
  expect(clients.map(({ acknowledged }) => bootsDuring(acknowledged))).toEqual([1, 1]);
});

test('the peer returns, and keeps its newer data until an operator discards it', async () => {
  await pair.setLink('n2', 'lan1', 'up');
  await Promise.all([witness('start'), restoreHost()]);
  const { resource } = await reported('drbd.split-brain');
  const isDetected = async () => {
    const logs = await Promise.all(HOSTS.map((host) => pair.shell(host, 'dmesg')));
    return logs.some((log) => log.includes('Split-Brain detected but unresolved')) || undefined;
  };
  await until('DRBD to refuse the connection', isDetected, pair.deadline, undefined, 2_000);
  const disk = await readFile(pair.replicas('')[0] ?? '');
  expect(lost.filter((record) => !disk.includes(record))).toEqual([]);
  expect(await guestsOn(pair, 'n1')).not.toContain(resource);

  await asOperator(pair.lab, `picket drbd resolve ${resource} --discard n1 --no-snapshot --yes`);
  await failoverReady(pair);
  expect(await pair.shell('n2', 'cat /proc/sys/kernel/random/boot_id')).toContain(survivorBoot);
});
