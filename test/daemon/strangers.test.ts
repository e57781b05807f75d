/** Traffic without the cluster key has no effect: garbage, replayed datagrams, or a node with a different key. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { createDice } from '#src/sim/random.ts';
import { until } from '#test/lab/until.ts';
import { createCluster, type Daemon, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

const dice = createDice(Number(process.env['PICKET_SEED'] ?? 1));

async function running(cluster: TestCluster): Promise<readonly string[]> {
  return [...(await cluster.processes('service:a')), ...(await cluster.processes('service:b'))];
}

/** Sends from the address `from`, one datagram at a time so that the socket buffer does not overflow. */
async function throwDatagrams(
  cluster: TestCluster,
  from: string,
  to: string,
  packets: readonly Uint8Array[],
): Promise<void> {
  const socket = createSocket('udp4');
  socket.bind({ address: from });
  await once(socket, 'listening');
  for (const packet of packets) {
    await new Promise((sent) => socket.send(packet, cluster.port, cluster.address(to), sent));
  }
  socket.close();
}

async function throwGarbage(cluster: TestCluster): Promise<void> {
  const packets = Array.from({ length: 3_000 }, (_, size) => dice.bytes(size % 1_400));
  for (const node of ['n1', 'n2']) {
    await throwDatagrams(cluster, '127.0.0.1', node, packets);
    await throwDatagrams(cluster, cluster.address(node === 'n1' ? 'n2' : 'n1'), node, packets);
  }
}

/** Opens sessions that send nothing, send garbage, or close immediately. The first two kinds stay open. */
async function openSessions(cluster: TestCluster): Promise<void> {
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((socket) => void socket.destroy()));
  for (const node of ['n1', 'n2']) {
    for (let number = 0; number < 60; number++) {
      const socket = connect({ port: cluster.port, host: cluster.address(node) });
      socket.on('error', () => {});
      sockets.push(socket);
      await once(socket, 'connect');
      if (number % 3 === 0) socket.write(dice.bytes(4_096));
      if (number % 3 === 1) socket.destroy();
    }
  }
}

/** Asserts that the log, starting at index `from`, contains at most two rejections and nothing else. */
function expectQuietSince(daemon: Daemon, from: number): void {
  const lines = daemon.log().slice(from);
  expect(lines.map(({ msg }) => msg)).toEqual(
    lines.map(() => expect.stringContaining('not authenticated with the cluster key')),
  );
  expect(lines.length).toBeLessThanOrEqual(2);
}

test('garbage on the ports of a running pair causes only two log lines', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, n2] = await cluster.startPair();
  const epoch = (await n1.status()).view?.epoch;
  const before = await running(cluster);
  for (const daemon of [n1, n2]) await daemon.logged('picketd is ready');
  const lines = [n1.log().length, n2.log().length] as const;
  await openSessions(cluster);
  await throwGarbage(cluster);
  for (const [index, daemon] of [n1, n2].entries())
    await daemon.logged('rejecting datagrams from an address that is not in cluster.xml', lines[index]);
  await n1.logged('rejecting datagrams from n2', lines[0]);
  await n2.logged('rejecting datagrams from n1', lines[1]);
  // Commands and sessions keep working.
  expect(await n2.client.service({ verb: 'freeze', service: 'service:a' })).toMatchObject({
    code: 'SUCCESS',
  });
  await n1.event('service.frozen');
  expect(await running(cluster)).toEqual(before);
  for (const [index, daemon] of [n1, n2].entries()) {
    const { view, nodes } = await daemon.status();
    expect(view?.epoch).toBe(epoch);
    expect(nodes.every(({ local, peer }) => local || peer === 'up')).toBe(true);
    const events = ['service.frozen', 'service.thawed'];
    const since = daemon
      .log()
      .slice(lines[index])
      .filter((line) => !events.includes(String(line['event'])));
    expect(since.map(({ level, event }) => event ?? level)).toEqual(['warn', 'warn']);
  }
});

/** Prints each datagram for the given port and addresses as a line of hex. Other test files use the same port. */
const SNIFFER = `
import socket, struct, sys
port = int(sys.argv[1])
hosts = [socket.inet_aton(host) for host in sys.argv[2:]]
tap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800))
tap.bind(('lo', 0))
while True:
    packet = tap.recv(65535)
    head = (packet[0] & 15) * 4
    if packet[9] == 17 and packet[16:20] in hosts and struct.unpack('!H', packet[head + 2:head + 4])[0] == port:
        print(packet[head + 8:].hex(), flush=True)
`;

async function record(cluster: TestCluster, count: number): Promise<readonly Uint8Array[]> {
  const hosts = ['n1', 'n2'].map(cluster.address);
  const sniffer: ChildProcess = spawn('python3', ['-c', SNIFFER, String(cluster.port), ...hosts], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let text = '';
  sniffer.stdout?.on('data', (data: Buffer) => {
    text += data.toString();
  });
  await until('recorded heartbeats', () => (text.split('\n').length > count ? true : undefined));
  sniffer.kill('SIGKILL');
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => Buffer.from(line, 'hex'));
}

test.skipIf(process.getuid?.() !== 0)(
  'recorded heartbeats neither disturb a pair nor keep a dead node alive',
  async () => {
    const cluster = await createCluster({
      heartbeat: 'keepalive="200ms" warntime="6s" deadtime="7s" initdead="20s"',
    });
    const [n1, n2] = await cluster.startPair();
    const before = await running(cluster);
    const recording = await record(cluster, 20);
    const spoilt = recording.map((packet) => packet.map((byte, index) => (index === 40 ? byte ^ 1 : byte)));
    const replay = async (): Promise<void> => {
      for (const packets of [recording, spoilt.map((packet) => Buffer.from(packet))]) {
        await throwDatagrams(cluster, cluster.address('n2'), 'n1', packets);
        await throwDatagrams(cluster, cluster.address('n1'), 'n2', packets);
      }
    };
    const lines = [n1.log().length, n2.log().length] as const;
    for (let round = 0; round < 5; round++) await replay();
    await n1.logged('rejecting datagrams from n2');
    expect(await running(cluster)).toEqual(before);
    expectQuietSince(n1, lines[0]);
    expectQuietSince(n2, lines[1]);

    await cluster.cutPower('n2');
    let over = false;
    const replaying = (async () => {
      while (!over) {
        await replay();
        // Without a pause, sending would starve the event loop.
        await setTimeout(10);
      }
    })();
    try {
      await n1.event('service.started', { service: 'service:b', node: 'n1' });
    } finally {
      over = true;
      await replaying;
    }
    // The power-on may already have followed.
    expect((await cluster.powerCommands()).filter((call) => call !== 'on n2')).toEqual(['off n2']);
    expect((await n1.status()).nodes[1]).toMatchObject({ standing: 'fenced', peer: 'dead' });
  },
);

test('a daemon with a different key never joins, and both nodes report why', async () => {
  const cluster = await createCluster();
  const [n1, n2] = await cluster.startPair();
  n2.signal('SIGTERM');
  expect(await n2.ended).toBe(0);
  await n1.statusWhere('everything on n1', ({ services }) =>
    services.every(({ owner, state }) => owner === 'n1' && state === 'started'),
  );
  const before = await running(cluster);

  const otherKey = `${cluster.directory}/other-key`;
  await writeFile(otherKey, `1 ${'f'.repeat(64)}\n`, { mode: 0o600 });
  const otherConfig = `${cluster.directory}/other.xml`;
  const xml = await readFile(cluster.config, 'utf8');
  // Its initdead expires during the test, and it must still take no action.
  await writeFile(otherConfig, xml.replace(cluster.key, otherKey).replace('initdead="8s"', 'initdead="4s"'));
  // It needs an empty state directory, because a stored version would take precedence over its file.
  const stranger = await cluster.start('n2', {
    config: otherConfig,
    state: `${cluster.directory}/other-state`,
  });
  const reason =
    "its datagrams are not authenticated with this node's key; compare the key files and the cluster name on both nodes";
  const fits = (peer: string) => (status: Awaited<ReturnType<Daemon['status']>>) =>
    status.nodes.some(({ name, links }) => name === peer && links[0]?.reason === reason);
  await stranger.statusWhere('the reason for missing heartbeats from n1', fits('n1'));
  await n1.statusWhere('the reason for missing heartbeats from n2', fits('n2'));
  const { waits, state } = await stranger.statusWhere(
    'initdead is over',
    ({ waits: [wait] }) =>
      wait?.until === null &&
      wait.what.includes('n1 is alive, but has a different key file or cluster name than n2'),
  );
  expect(state).toBe('joining');
  expect(waits[0]?.ends).not.toContain('confirm-down');
  expect(await running(cluster)).toEqual(before);
  expect((await n1.status()).view?.members).toEqual(['n1']);
  expect(await cluster.powerCommands()).toEqual([]);
});
