/** Injects one fault into the reference pair, and records what the guests' clients, the disks and the BMCs see. */
import { readFile } from 'node:fs/promises';
import { until } from '../until.ts';
import { bootsDuring, type Client, longestGap, startClient } from './client.ts';
import { GUESTS } from './guest.ts';
import { guestsOn, HOSTS, type Pair, peerOf } from './pair.ts';
import type { Row } from './rows.ts';

export interface GuestOutcome {
  readonly name: string;
  readonly writes: number;
  /** Acknowledged writes that the guest cannot read, or that one of the replicas lacks. */
  readonly lost: number;
  /** The longest time without an acknowledgment, in ms. */
  readonly gap: number;
  readonly boots: number;
  /** Whether it ran on the other host before the fault was undone. */
  readonly moved: boolean;
}

export interface Outcome {
  /** The guest of the affected host, and then that of its peer. */
  readonly guests: readonly GuestOutcome[];
  /** The hosts whose BMC received a command to power off or reset. */
  readonly poweredOff: readonly string[];
}

/** These writes take at least 40 s, which is longer than any timer that could lead to a fence. */
export const WRITES_DURING_FAULT = 160;
const WRITES_AROUND_FAULT = 20;
const POLL_MS = 2_000;

/** Resolves when both hosts report "Failover ready". */
export async function failoverReady(pair: Pair): Promise<void> {
  const isReady = async (): Promise<true | undefined> => {
    const statuses = await Promise.all(HOSTS.map((host) => pair.status(host)));
    return statuses.every((status) => status?.readiness?.state === 'ready') || undefined;
  };
  await until('"Failover ready" on both hosts', isReady, pair.deadline, undefined, pair.pollMs ?? POLL_MS);
}

/** An earlier fault may have left both guests on one host. Resolves with the guest of each of the given hosts. */
export async function spreadGuests(pair: Pair, hosts: readonly string[]): Promise<readonly string[]> {
  await failoverReady(pair);
  for (const host of hosts) {
    const [, second] = await guestsOn(pair, host);
    if (second !== undefined) await pair.shell(host, `picket migrate ${second}`);
  }
  await failoverReady(pair);
  return (await Promise.all(hosts.map((host) => guestsOn(pair, host)))).flat();
}

const powerCommands = async (pair: Pair, host: string): Promise<number> =>
  (await pair.orders(host)).filter(({ order }) => order !== 'set power 1').length;

async function lostWrites(pair: Pair, guest: string, client: Client): Promise<number> {
  client.readBack();
  const lost = new Set(await until(`the records of ${guest}`, () => client.lost(), pair.deadline));
  for (const file of pair.replicas(guest)) {
    const records = new Set((await readFile(file, 'latin1')).match(/[\da-f-]{36}-\d+\./g));
    for (const { record } of client.acknowledged) if (!records.has(record)) lost.add(record);
  }
  return lost.size;
}

/** Rejects if a guest does not serve its client during the fault, or if the cluster does not recover after it. */
export async function runTrial<Hosts extends Pair>(
  pair: Hosts,
  row: Row<Hosts>,
  host: string,
  writesDuringFault = WRITES_DURING_FAULT,
): Promise<Outcome> {
  const peer = peerOf(host);
  const names = await spreadGuests(pair, [host, peer]);
  const before = await Promise.all(HOSTS.map((one) => powerCommands(pair, one)));
  const clients = names.map((name) => startClient(`${pair.prefix}client`, GUESTS[name] ?? ''));
  const counts = (): readonly number[] => clients.map(({ acknowledged }) => acknowledged.length);
  const writes = async (count: number, when: string): Promise<void> => {
    const start = counts();
    const progress = (): readonly number[] => counts().map((now, index) => now - (start[index] ?? 0));
    await until(
      `${count} writes of ${names.join(' and ')} ${when}`,
      () => progress().every((done) => done >= count) || undefined,
      pair.deadline,
      () => `(acknowledged: ${progress().join(' and ')})`,
      100,
    );
  };
  try {
    await writes(WRITES_AROUND_FAULT, 'before the fault');
    await row.inject(pair, host);
    await writes(writesDuringFault, 'during the fault');
    if (row.restartPeer !== undefined) {
      await row.restartPeer(pair, peer);
      await writes(writesDuringFault, `after the restart of ${peer}`);
    }
    const onPeer = await guestsOn(pair, peer);
    await row.undo?.(pair, host);
    await failoverReady(pair);
    await writes(WRITES_AROUND_FAULT, 'after the fault');
    await failoverReady(pair);
    const guests = clients.map(async (client, index): Promise<GuestOutcome> => {
      const name = names[index] ?? '';
      const lost = await lostWrites(pair, name, client);
      const { acknowledged } = client;
      const moved = onPeer.includes(name) === (index === 0);
      const boots = bootsDuring(acknowledged);
      return { name, writes: acknowledged.length, lost, gap: longestGap(acknowledged), boots, moved };
    });
    const after = await Promise.all(HOSTS.map((one) => powerCommands(pair, one)));
    const poweredOff = HOSTS.filter((_, index) => after[index] !== before[index]);
    return { guests: await Promise.all(guests), poweredOff };
  } finally {
    for (const client of clients) client.close();
  }
}

export function describeOutcome({ guests, poweredOff }: Outcome): string {
  const lines = guests.map(
    ({ name, writes, lost, gap, boots, moved }) =>
      `${name}: ${lost} of ${writes} writes lost, longest gap ${(gap / 1_000).toFixed(1)} s, boots: ${boots}, ${moved ? 'moved' : 'stayed'}`,
  );
  return [...lines, `hosts powered off by Picket: ${poweredOff.join(', ') || 'none'}`].join('\n');
}
