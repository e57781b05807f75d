/** The worker thread that reads the network state. See network-watch.ts. */
import { parentPort, workerData } from 'node:worker_threads';
import { type Network, readCarrier, readNetwork } from '#src/host/kernel.ts';
import { keepHeapSmall } from './small-heap.ts';

/** A lost carrier must be known before the peer is declared dead, because it decides the fence race. */
const INTERVAL_MS = 250;
/** Addresses, routes and MTUs are less urgent, and cost more to read. */
const FULL_EVERY = 4;

let rounds = 0;
let last = workerData as Network;
setInterval(() => {
  rounds += 1;
  const network = rounds % FULL_EVERY === 0 ? readNetwork(last) : withCurrentCarriers(last);
  if (textOf(network) !== textOf(last)) parentPort?.postMessage(network);
  last = network;
}, INTERVAL_MS);
keepHeapSmall();

function textOf({ interfaceOf, routes, states }: Network): string {
  return JSON.stringify([[...interfaceOf], routes, [...states]]);
}

/** Updates only the carrier states of a snapshot. Blocks like {@link readNetwork}. */
function withCurrentCarriers(network: Network): Network {
  const states = [...network.states].map(
    ([name, { mtu }]) => [name, { carrier: readCarrier(name), mtu }] as const,
  );
  return { ...network, states: new Map(states) };
}
