/**
 * The network of examples/guest-per-drbd. lan0 is the switch, with each host's br0, the BMCs, a router and a client. lan1 is
 * the direct cable. The hosts share no other network.
 */
import { bmcAddress, nodeAddress, ROUTER } from '../network.ts';
import { must } from '../run.ts';

/** Each device has the namespace `<prefix><name>`, and the port `lan0<name>` on the switch. */
const DEVICES = { router: ROUTER, client: '10.77.0.200' };

/** The `ip -batch` lines that create br0 on host number `index` (0 ..). The BMCs have their own subnet, as in the guide. */
export function bridgeLines(index: number): readonly string[] {
  return [
    'link add br0 type bridge',
    'link set eth0 master br0 up',
    `addr add ${nodeAddress('lan0', index)}/24 dev br0`,
    'link set br0 up',
    'route add 10.77.2.0/24 dev br0',
    `route add default via ${ROUTER}`,
  ];
}

/** The `ip -batch` lines that configure the host's side of the switch and of the direct cable. */
export function hostLines(index: number): readonly string[] {
  return [...bridgeLines(index), `addr add ${nodeAddress('lan1', index)}/24 dev eth1`, 'link set eth1 up'];
}

export function ipBatch(namespace: string, lines: readonly string[]): Promise<string> {
  return must(['ip', '-n', namespace, '-batch', '-'], { input: `${lines.join('\n')}\n` });
}

/** Moves the BMCs of an existing lab network to the switch, and adds the router and the client. */
export async function wireSwitch(prefix: string, nodes: readonly string[]): Promise<void> {
  await ipBatch(`${prefix}sw`, [
    // Without a fixed address, the bridge would take that of a port, and the BMCs' MAC address would change with it.
    'link set lan0 address 52:54:00:77:02:64',
    ...nodes.map((_, index) => `addr add ${bmcAddress(index)}/32 dev lan0`),
    'addr flush dev bmc to 10.77.2.0/24',
    'route add 10.77.0.0/24 dev lan0',
  ]);
  for (const [name, address] of Object.entries(DEVICES)) {
    await must(['ip', 'netns', 'add', prefix + name]);
    await ipBatch(`${prefix}sw`, [
      `link add lan0${name} type veth peer name eth0 netns ${prefix}${name}`,
      `link set lan0${name} master lan0 up`,
    ]);
    await ipBatch(prefix + name, [`addr add ${address}/24 dev eth0`, 'link set eth0 up']);
  }
}
