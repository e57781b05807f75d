/** Verifies the notifications that systemd receives, the process that sends them, and the unit files. */
import { execFileSync, spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

/** Simulates systemd. Prints one line per message, with the sender's PID as reported by the kernel. */
const RECEIVER = `
import os, socket, struct, sys
box = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
box.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
box.bind(sys.argv[1])
print('bound', flush=True)
while True:
    data, extra, flags, sender = box.recvmsg(4096, socket.CMSG_SPACE(12))
    pid = struct.unpack('3i', extra[0][2])[0]
    print(pid, data.decode().strip().replace(chr(10), ' '), flush=True)
`;

interface Receiver {
  readonly socket: string;
  /** The messages received so far, as `PID MESSAGE`. */
  messages(): readonly string[];
}

async function receiver(directory: string): Promise<Receiver> {
  const socket = `${directory}/notify`;
  const child = spawn('python3', ['-c', RECEIVER, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let text = '';
  child.stdout.on('data', (data: Buffer) => {
    text += data.toString();
  });
  const messages = (): readonly string[] => text.split('\n').slice(0, -1);
  await until('the receiver', () => messages()[0]);
  return { socket, messages: () => messages().slice(1) };
}

function works(file: string, ...args: readonly string[]): boolean {
  try {
    execFileSync(file, args, { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

const isRoot = process.getuid?.() === 0;

test.skipIf(!isRoot)(
  'systemd receives the ready, status, watchdog, reload and stop notifications from the PID of the daemon',
  async () => {
    const cluster = await createCluster({ heartbeat: TOLERANT });
    const systemd = await receiver(cluster.directory);
    const n1 = await cluster.start('n1', { env: { NOTIFY_SOCKET: systemd.socket, WATCHDOG_USEC: '300000' } });
    const receives = (what: string): Promise<string> =>
      until(
        what,
        () => systemd.messages().find((line) => line.includes(what)),
        20_000,
        () => systemd.messages().join('\n'),
      );
    await receives('READY=1');
    expect(await receives('STATUS=joining; 0 of 2 services here; waiting for n2 to join')).toContain(
      '; no services are started',
    );
    await cluster.start('n2');
    await receives('STATUS=2 members, coordinator n1; 1 of 2 services here');
    await until('three watchdog pings', () =>
      systemd.messages().filter((line) => line.includes('WATCHDOG=1')).length > 2 ? true : undefined,
    );
    n1.signal('SIGHUP');
    expect(await receives('RELOADING=1')).toMatch(/MONOTONIC_USEC=\d+$/);
    await until('READY=1 after the reload', () => {
      const messages = systemd.messages();
      return messages
        .slice(messages.findIndex((line) => line.includes('RELOADING')))
        .find((line) => line.includes('READY=1'));
    });
    n1.signal('SIGTERM');
    await receives('STOPPING=1');
    expect(await n1.ended).toBe(0);
    expect(new Set(systemd.messages().map((line) => Number.parseInt(line, 10)))).toEqual(new Set([n1.pid]));
  },
);

test('services do not inherit NOTIFY_SOCKET', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const systemd = await receiver(cluster.directory);
  await cluster.startPair({ env: { NOTIFY_SOCKET: systemd.socket } });
  const [a = ''] = await cluster.processes('service:a');
  expect(await readFile(`/proc/${a.replace('n1 ', '')}/environ`, 'latin1')).not.toContain('NOTIFY_SOCKET');
});

test("LVM's lock services keep running at shutdown until Picket has stopped", async () => {
  const unit = await readFile('packaging/picket-shutdown.service', 'utf8');
  const after = [...unit.matchAll(/^After=(.*)$/gm)].flatMap(([, units = '']) => units.split(' '));
  expect(after).toEqual(expect.arrayContaining(['lvmlockd.service', 'lvmlocks.service']));
});

test
  .skipIf(!works('systemd-analyze', '--version'))
  .each([
    'picket.service',
    'picket-backup.service',
    'picket-shutdown.service',
    'picket-web.service',
    'picket-witness.service',
  ])('systemd-analyze verifies %s without warnings', async (name) => {
  const cluster = await createCluster();
  const unit = await readFile(`packaging/${name}`, 'utf8');
  const copy = `${cluster.directory}/${name}`;
  await writeFile(copy, unit.replaceAll(/=\/usr\/bin\/picket.*/g, '=/bin/true'));
  const output = execFileSync('systemd-analyze', ['verify', '--man=no', copy], { stdio: 'pipe' });
  expect(output.toString()).toBe('');
});
