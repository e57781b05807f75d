/**
 * The lab's network: a namespace that is the switch (bridges lan0, lan1 for heartbeats and bmc for the fence devices) and one
 * namespace per node, cabled to each bridge. Everything is unreachable from the machine's own network.
 */
import { must } from './run.ts';

export const NETWORKS = ['lan0', 'lan1', 'bmc'] as const;
export type NetworkName = (typeof NETWORKS)[number];

/** Address of node number `index` (0 ..) in a network. */
export function nodeAddress(network: NetworkName, index: number): string {
  return `10.77.${NETWORKS.indexOf(network)}.${index + 1}`;
}

/** The address of the BMC of node number `index` (0 ..). It is at the switch, so it responds while its node is dead. */
export function bmcAddress(index: number): string {
  return `10.77.2.${index + 101}`;
}

export const ROUTER = '10.77.0.254';

/** Gives the switch an address in lan0, where it responds to ping like a router. Resolves with the address. */
export async function addRouter(prefix: string): Promise<string> {
  await must(['ip', '-n', `${prefix}sw`, 'addr', 'replace', `${ROUTER}/24`, 'dev', 'lan0']);
  return ROUTER;
}

/** Faults of a plugged-in interface, as caused by `ip` or by a network service. */
export type InterfaceState = 'well' | 'down' | 'no-address' | 'no-route';

/** For `ip -batch` in the node's namespace. */
function interfaceLines(index: number, name: NetworkName, state: InterfaceState): readonly string[] {
  const eth = `eth${NETWORKS.indexOf(name)}`;
  const address = nodeAddress(name, index);
  const route = `10.77.${NETWORKS.indexOf(name)}.0/24 dev ${eth} proto kernel scope link src ${address}`;
  if (state === 'down') return [`link set ${eth} down`];
  if (state === 'no-address') return [`addr del ${address}/24 dev ${eth}`];
  if (state === 'no-route') return [`route del ${route}`];
  return [`addr replace ${address}/24 dev ${eth}`, `link set ${eth} up`, `route replace ${route}`];
}

/** The `ip -batch` lines that configure the interfaces of node number `index` at boot. */
export function bootLines(index: number): readonly string[] {
  return NETWORKS.flatMap((name, eth) => [
    // Service addresses do not survive a reboot.
    `addr flush dev eth${eth} scope global`,
    ...interfaceLines(index, name, 'well'),
  ]);
}

/** From now on the interface is in that state, whatever it was in before. */
export async function setInterface(
  place: { readonly prefix: string; readonly node: string; readonly index: number },
  name: NetworkName,
  state: InterfaceState,
): Promise<void> {
  const lines = [
    ...interfaceLines(place.index, name, 'well'),
    ...(state === 'well' ? [] : interfaceLines(place.index, name, state)),
  ];
  await must(['ip', '-n', place.prefix + place.node, '-batch', '-'], { input: `${lines.join('\n')}\n` });
}

/** Creates the namespaces `<prefix>sw` and `<prefix><node>`. Requires root. Rejects with the output of `ip`. */
export async function buildNetwork(prefix: string, nodes: readonly string[]): Promise<void> {
  const sw = `${prefix}sw`;
  const ip = (namespace: string, lines: readonly string[]): Promise<string> =>
    must(['ip', '-n', namespace, '-batch', '-'], { input: `${lines.join('\n')}\n` });
  await must(['ip', 'netns', 'add', sw]);
  for (const node of nodes) await must(['ip', 'netns', 'add', prefix + node]);
  await ip(sw, [
    'link set lo up',
    ...NETWORKS.flatMap((name) => [
      `link add ${name} type bridge stp_state 0 forward_delay 0`,
      `link set ${name} up`,
    ]),
    ...nodes.map((_, index) => `addr add ${bmcAddress(index)}/24 dev bmc`),
    ...nodes.flatMap((node) =>
      NETWORKS.flatMap((name, eth) => [
        `link add ${name}${node} type veth peer name eth${eth} netns ${prefix}${node}`,
        `link set ${name}${node} master ${name}`,
      ]),
    ),
  ]);
  for (const [index, node] of nodes.entries()) {
    await ip(prefix + node, [
      'link set lo up',
      // Segmentation offload is disabled so that the switch sees the packet lengths of a real wire.
      ...NETWORKS.map((_, eth) => `link set eth${eth} gso_max_segs 1`),
      ...bootLines(index),
    ]);
  }
}
