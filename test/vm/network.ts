/**
 * The network of the virtual hosts. One namespace is the switch, with the bridges from test/lab: lan0 and lan1 between the
 * hosts, and bmc for the fence devices and the test. Each cable is a tap device that is named as in test/lab, so that the
 * same faults work here.
 */
import { bmcAddress, NETWORKS, type NetworkName } from '#test/lab/network.ts';
import { must } from '#test/lab/run.ts';

/** The switch's side of a host's network card. */
export function cable(network: NetworkName, node: string): string {
  return `${network}${node}`;
}

/** Locally administered and stable across boots, so that the neighbors' ARP tables stay valid. */
export function macAddress(network: NetworkName, index: number): string {
  return `52:54:00:77:0${NETWORKS.indexOf(network)}:0${index + 1}`;
}

/** Creates the namespace `<prefix>sw`. Requires root. Rejects with the output of `ip`. */
export async function buildVmNetwork(prefix: string, nodes: readonly string[]): Promise<void> {
  const sw = `${prefix}sw`;
  await must(['ip', 'netns', 'add', sw]);
  const lines = [
    'link set lo up',
    ...NETWORKS.flatMap((name) => [
      `link add ${name} type bridge stp_state 0 forward_delay 0`,
      `link set ${name} up`,
    ]),
    ...nodes.map((_, index) => `addr add ${bmcAddress(index)}/24 dev bmc`),
    ...nodes.flatMap((node) =>
      NETWORKS.flatMap((name) => [
        `tuntap add ${cable(name, node)} mode tap`,
        `link set ${cable(name, node)} master ${name}`,
        `link set ${cable(name, node)} up`,
      ]),
    ),
  ];
  await must(['ip', '-n', sw, '-batch', '-'], { input: `${lines.join('\n')}\n` });
}
