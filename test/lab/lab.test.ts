/** Verifies the lab behavior that other tests rely on, using plain ipmitool and fence_ipmilan. */
import { access, readFile, rm } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loss, partition } from './faults.ts';
import { createLab, type Lab, labMissing } from './lab.ts';
import { type RunResult, run } from './run.ts';
import { until } from './until.ts';

const missing = await labMissing();
let lab: Lab;

beforeAll(async () => {
  if (missing !== undefined) return;
  lab = await createLab();
  await lab.install('n1', 'echo "boot of $HOSTNAME"; sleep 1000');
  await lab.install('n2', 'echo "boot of $HOSTNAME"; sleep 1000');
  await Promise.all([lab.boot('n1'), lab.boot('n2')]);
});
afterAll(async () => lab?.destroy());

function fence(action: string, more: Readonly<Record<string, string>> = {}): Promise<RunResult> {
  const values = {
    action,
    ip: lab.bmcAddress('n2'),
    username: 'admin',
    password: 's3cret',
    lanplus: '1',
    cipher: '3',
  };
  const lines = Object.entries({ ...values, power_wait: '0', ...more }).map(
    ([key, value]) => `${key}=${value}\n`,
  );
  return lab.exec('n1', ['fence_ipmilan'], { input: lines.join('') });
}
const boots = async (node: string): Promise<number> => (await lab.output(node)).split('\n').length - 1;
/** A running kernel refuses a closed port immediately, and a dead one does not respond. */
const reaches = async (from: string, address: string): Promise<boolean> =>
  (await lab.exec(from, ['timeout', '1', 'bash', '-c', `</dev/tcp/${address}/1`])).stderr.includes('refused');
/** A single probe can time out on a busy machine, or while an earlier ARP request is pending. */
async function expectReaches(from: string, address: string): Promise<void> {
  await until(`${from} to reach ${address}`, async () => (await reaches(from, address)) || undefined);
}

test.skipIf(missing)('a command that is stopped and killed, as in a shutdown, is reaped', async () => {
  const script = '(until grep -q "(stopped)" /proc/$$/status; do :; done; kill -KILL $$) & kill -STOP $$';
  expect(await lab.exec('n1', ['sh', '-c', script])).toEqual({ code: -1, stdout: '', stderr: '' });
});

test.skipIf(missing)('nodes reach each other on every network, and have names of their own', async () => {
  for (const network of ['lan0', 'lan1', 'bmc'] as const) {
    await expectReaches('n1', lab.address('n2', network));
  }
  expect((await lab.exec('n2', ['hostname'])).stdout.trim()).toBe('n2');
});

test.skipIf(missing)(
  'fence_ipmilan powers a node off, which kills all its processes, and on, which starts a new boot',
  async () => {
    expect((await fence('status')).code).toBe(0);
    const before = await readFile(lab.bootIdFile('n2'), 'utf8');
    const count = await boots('n2');
    expect((await fence('off')).code).toBe(0);
    expect((await fence('status')).code).toBe(2);
    expect(await lab.alive('n2')).toBe(false);
    expect(await reaches('n1', lab.address('n2', 'lan0'))).toBe(false);
    expect((await fence('on')).code).toBe(0);
    await until('the next boot', async () => ((await boots('n2')) === count + 1 ? true : undefined));
    expect(await lab.power('n2')).toBe('on');
    expect(await readFile(lab.bootIdFile('n2'), 'utf8')).not.toBe(before);
    await expectReaches('n1', lab.address('n2', 'lan0'));
  },
);

test.skipIf(missing)('a wrong password is refused and changes nothing', async () => {
  await lab.setPassword('n2', 'other');
  expect((await fence('off')).code).toBe(1);
  expect(await lab.alive('n2')).toBe(true);
  expect((await fence('status', { password: 'other' })).code).toBe(0);
  await lab.setPassword('n2', 's3cret');
  expect((await fence('status')).code).toBe(0);
});

test.skipIf(missing)('a stuck BMC acknowledges the command and does nothing', async () => {
  await lab.setStuck('n2', true);
  const words = [
    '-I',
    'lanplus',
    '-C',
    '3',
    '-H',
    lab.bmcAddress('n2'),
    '-U',
    'admin',
    '-P',
    's3cret',
    'chassis',
    'power',
  ];
  expect((await lab.exec('n1', ['ipmitool', ...words, 'off'])).code).toBe(0);
  await lab.setStuck('n2', false);
  expect(await lab.alive('n2')).toBe(true);
  expect(await lab.power('n2')).toBe('on');
});

test.skipIf(missing)('a slow BMC acknowledges immediately and cuts the power later', async () => {
  await lab.setBootDelay('n2', 'never');
  await lab.setSlow('n2', { off: 1 });
  expect((await fence('off', { power_timeout: '20' })).code).toBe(0);
  const [order] = (await lab.orders('n2'))
    .slice(-20)
    .filter((one) => one.order.startsWith('set power 0'))
    .slice(-1);
  const off = (await lab.powerLog('n2')).at(-1);
  expect(off?.what).toBe('off');
  expect((off?.at ?? 0) - (order?.at ?? 0)).toBeGreaterThanOrEqual(1_000);
  await lab.setSlow('n2', {});
  await lab.setBootDelay('n2', 0);
  await lab.boot('n2');
});

test.skipIf(missing)('a killed node stops responding while its BMC still reports on', async () => {
  await lab.kill('n2');
  expect(await lab.alive('n2')).toBe(false);
  expect(await reaches('n1', lab.address('n2', 'lan1'))).toBe(false);
  expect(await lab.power('n2')).toBe('on');
  await lab.powerOff('n2');
  expect(await lab.power('n2')).toBe('off');
  await lab.boot('n2');
});

test.skipIf(missing)('cut cables stay cut over a boot until they are plugged in again', async () => {
  await lab.cutLinks('n2');
  expect(await reaches('n1', lab.address('n2', 'lan0'))).toBe(false);
  await expectReaches('n1', lab.address('n2', 'bmc'));
  await lab.powerOff('n2');
  // A dead node does not respond even when its cables are plugged in.
  await lab.heal('n2');
  expect(await reaches('n1', lab.address('n2', 'bmc'))).toBe(false);
  await lab.cutLinks('n2');
  await lab.boot('n2');
  expect(await reaches('n1', lab.address('n2', 'lan1'))).toBe(false);
  await lab.heal('n2');
  await expectReaches('n1', lab.address('n2', 'lan1'));
  await lab.cutLinks('n1', { bmc: true });
  expect(await reaches('n1', lab.bmcAddress('n2'))).toBe(false);
  await lab.heal('n1');
});

test.skipIf(missing)('faults at the switch affect only the specified traffic', async () => {
  const got = `${lab.shared}/got`;
  const listen = `import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("", 999)); log = open("${got}", "wb", 0)
while (word := s.recv(9)) != b"end": log.write(word)`;
  // Counts how many of 200 datagrams arrive. The end marker is sent over the network that has no faults.
  const flow = async (from: string, to: string): Promise<number> => {
    const heard = lab.exec(to, ['python3', '-c', listen]);
    await until('the listener', () =>
      access(got).then(
        () => true,
        () => undefined,
      ),
    );
    const send = `import socket, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
for _ in range(200): s.sendto(b"x", ("${lab.address(to, 'lan0')}", 999))
time.sleep(0.05); s.sendto(b"end", ("${lab.address(to, 'bmc')}", 999))`;
    expect((await lab.exec(from, ['python3', '-c', send])).code).toBe(0);
    expect((await heard).code).toBe(0);
    const { length } = await readFile(got, 'utf8');
    await rm(got);
    return length;
  };
  expect(await flow('n1', 'n2')).toBe(200);
  await lab.setFaults([{ from: 'n1', to: 'n2' }]);
  expect(await flow('n1', 'n2')).toBe(0);
  expect(await flow('n2', 'n1')).toBe(200);
  await lab.setFaults(loss(30, lab.nodes));
  const left = await flow('n1', 'n2');
  expect(left).toBeGreaterThan(100);
  expect(left).toBeLessThan(180);
  await lab.setFaults(partition(['n1'], ['n2']));
  expect(await flow('n2', 'n1')).toBe(0);
  await expectReaches('n1', lab.bmcAddress('n2'));
  await lab.setFaults([]);
  await expectReaches('n1', lab.address('n2', 'lan0'));
});

test.skipIf(missing)(
  'an interface that is down, or lacks its address or route, affects only its own host',
  async () => {
    const there = lab.address('n2', 'lan0');
    const connectError = async (from: string, address: string): Promise<string> =>
      (await lab.exec(from, ['timeout', '15', 'bash', '-c', `</dev/tcp/${address}/1`])).stderr;
    const shown = async (command: string): Promise<string> =>
      (await lab.exec('n1', ['sh', '-c', `ip ${command} show dev eth0`])).stdout;
    for (const state of ['down', 'no-address', 'no-route'] as const) {
      await lab.setInterface('n1', 'lan0', state);
      expect(await connectError('n1', there), state).toContain('Network is unreachable');
      expect((await shown('link')).includes('state UP'), state).toBe(state !== 'down');
      expect((await shown('addr')).includes(lab.address('n1', 'lan0')), state).toBe(state !== 'no-address');
      await expectReaches('n1', lab.address('n2', 'lan1'));
    }
    await lab.setInterface('n1', 'lan0', 'well');
    await expectReaches('n1', there);
    await expectReaches('n2', lab.address('n1', 'lan0'));
  },
);

test.skipIf(missing)('a host that boots has its own addresses and no others', async () => {
  await lab.exec('n2', ['ip', 'addr', 'add', '10.77.0.200/24', 'dev', 'eth0']);
  await lab.setInterface('n2', 'lan1', 'down');
  await expectReaches('n1', '10.77.0.200');
  await lab.powerOff('n2');
  await lab.boot('n2');
  expect(await reaches('n1', '10.77.0.200')).toBe(false);
  for (const network of ['lan0', 'lan1'] as const) await expectReaches('n1', lab.address('n2', network));
});

test.skipIf(missing)('a smaller MTU on the way lets short packets through and loses long ones', async () => {
  const ping = async (from: string, to: string, bytes: number): Promise<boolean> => {
    const words = ['-n', '-c', '1', '-W', '1', '-M', 'do', '-s', String(bytes - 28)];
    return (await lab.exec(from, ['ping', ...words, lab.address(to, 'lan0')])).code === 0;
  };
  const [address, ready] = [lab.address('n2', 'lan0'), `${lab.shared}/ready`];
  const listen = `import socket, sys
s = socket.create_server(("", 998)); open("${ready}", "w"); s.settimeout(15); c = s.accept()[0]; c.settimeout(int(sys.argv[1])); got = 0
try:
  while part := c.recv(65536): got += len(part)
except TimeoutError: pass
print(got)`;
  const send = `import socket
s = socket.create_connection(("${address}", 998)); s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 200_000)
s.sendall(b"x" * 100_000); s.close()`;
  // Counts how much of 100,000 bytes arrives. A kernel would pass them in packets far longer than the MTU.
  const stream = async (idleSeconds: number): Promise<number> => {
    await rm(ready, { force: true });
    const heard = lab.exec('n2', ['python3', '-c', listen, String(idleSeconds)]);
    await until('the listener', () =>
      access(ready).then(
        () => true,
        () => undefined,
      ),
    );
    expect((await lab.exec('n1', ['python3', '-c', send])).code).toBe(0);
    return Number((await heard).stdout);
  };
  expect(await ping('n1', 'n2', 1_500)).toBe(true);
  await lab.setFaults([{ from: 'n1', to: 'n2', longerThan: 1_400 }]);
  expect(await ping('n1', 'n2', 1_400)).toBe(true);
  expect(await ping('n1', 'n2', 1_401)).toBe(false);
  expect(await stream(1)).toBe(0);
  await lab.setFaults([{ from: 'n1', to: 'n2', longerThan: 1_500 }]);
  expect(await stream(15)).toBe(100_000);
  await lab.setFaults([]);
  expect(await ping('n1', 'n2', 1_500)).toBe(true);
});

test.skipIf(missing)('a lab whose owner dies takes itself down', async () => {
  const script = `import { createLab } from '#test/lab/lab.ts';
    const lab = await createLab(); await lab.install('n1', 'sleep 1000'); await lab.boot('n1');
    console.log(lab.directory); process.kill(process.pid, 'SIGKILL');`;
  const { stdout } = await run([process.execPath, '--input-type=module-typescript', '-e', script]);
  const directory = stdout.trim();
  expect(directory).toContain('picket-lab-');
  await until('the end of the lab', () =>
    access(directory).then(
      () => undefined,
      () => true,
    ),
  );
  expect((await run(['ip', 'netns', 'list'])).stdout).not.toContain(`pk${directory.slice(-6)}`);
});
