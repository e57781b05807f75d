/** Picket's port on real bridges. br0 and br1 represent two hosts, which a veth pair connects in a private network namespace. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const SETUP = `
  mount -t sysfs sysfs /sys
  ip link add eth0 address fe:ff:ff:ff:ff:fe mtu 4000 type veth peer name eth1
  for n in 0 1; do
    ip link add br$n up type bridge
    ip link set eth$n master br$n up
    ip addr add 10.99.$n.1/24 dev br$n
  done
  echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
  ip link add empty type bridge
  exec "$0" --input-type=module`;

const PROGRAM = `
  import { execSync } from 'node:child_process';
  import { setTimeout } from 'node:timers/promises';
  import { createCommands } from './src/host/commands.ts';
  import { createTaps } from './src/host/taps.ts';
  import { decodeArpReply, encodeArpProbe, encodeProbe } from './src/wire/probe-frames.ts';
  const sh = (line) => execSync(line, { encoding: 'utf8' }).trim().replace(/\\s+/g, ' ');
  const bridge = () => sh('cd /sys/class/net/br0; cat address mtu');
  const taps = createTaps(createCommands());
  const [A, B] = ['020000000001', '020000000002'];
  const [a, b] = [await taps.open('br0', A), await taps.open('br1', B)];
  const probe = (from, to) => encodeProbe(from, to, { node: 1, round: 1, acknowledges: true }, 'key');
  async function deliver(from, to, frame) {
    for (let left = 100; left > 0; left--, await setTimeout(100)) {
      from.send(frame);
      const [received] = to.receive();
      if (received) return received;
    }
  }
  const isExternal = async (ip) => a.isExternal(decodeArpReply(await deliver(a, a, encodeArpProbe(A, ip))).mac);
  const seen = { bridge: bridge(), refused: [await taps.open('empty', A), await taps.open('eth0', A)] };
  seen.returned = (await deliver(b, b, probe(B, B)))?.length;
  seen.passed = (await deliver(a, b, probe(A, B)))?.length;
  seen.external = [await isExternal('10.99.0.1'), await isExternal('10.99.1.1')];
  seen.addresses = sh('ip -o addr show dev picket0');
  sh('ip link set eth0 mtu 9000');
  seen.raised = bridge();
  const guest = await taps.open('br0', '020000000003');
  const activity = () => a.guestPorts().map(({ isDown, frames, idle }) => [isDown, frames, idle < Infinity]);
  while (guest.state() !== 'forwarding') await setTimeout(50);
  sh("nft 'add table bridge spoof; add chain bridge spoof c { type filter hook prerouting priority -300; policy drop; }'");
  guest.send(probe('020000000003', '020000000003'));
  seen.guest = activity();
  sh('nft delete table bridge spoof');
  // The table then spans several pages.
  for (let n = 1000; n < 2000; n++) b.send(probe('02000000' + n, '020000000009'));
  guest.send(probe('020000000003', '020000000003'));
  for (let n = 2000; n < 3000; n++) b.send(probe('02000000' + n, '020000000009'));
  seen.guest.push(...activity());
  sh('ip link set picket2 down');
  seen.guest.push(...activity());
  guest.close();
  sh("nft 'add table ip filter; add chain ip filter FORWARD { type filter hook forward priority 0; policy drop; }'");
  a.send(probe(A, A));
  a.send(probe(A, B));
  seen.filtered = a.receive().length + b.receive().length;
  seen.states = [a.state()];
  sh('ip link set br0 down');
  seen.states.push(a.state());
  sh('ip link del br0; ip link add br0 type bridge; ip link set eth0 master br0; ip link set eth1 nomaster');
  seen.states.push(a.state(), b.state());
  for (const tap of [a, b]) tap.close();
  seen.left = sh('ip link show type tun');
  console.log(JSON.stringify(seen));
  process.exit();`;

test.runIf(process.getuid?.() === 0)(
  "a port takes a guest's path, and leaves the bridge unchanged",
  { timeout: 60_000 },
  () => {
    const args = ['--net', '--mount', 'sh', '-ec', SETUP, process.execPath];
    const output = execFileSync('unshare', args, { input: PROGRAM, encoding: 'utf8', timeout: 60_000 });
    expect(JSON.parse(output)).toEqual({
      bridge: 'fe:ff:ff:ff:ff:fe 4000',
      refused: ['it has no uplink', 'it is not a Linux bridge'],
      returned: 66,
      passed: 66,
      external: [false, true],
      addresses: '',
      raised: 'fe:ff:ff:ff:ff:fe 9000',
      guest: [
        [false, 1, false],
        [false, 2, true],
        [true, 2, true],
      ],
      filtered: 0,
      states: ['forwarding', 'blocked', 'gone', 'gone'],
      left: '',
    });
  },
);
