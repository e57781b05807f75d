/** The worker thread that reads the network state when the kernel announces a change. See network-watch.ts. */
import { parentPort, workerData } from 'node:worker_threads';
import { type Network, readNetwork } from '#src/host/kernel.ts';
import { networkEvents, watchCarriers } from '#src/host/network-changes.ts';
import { keepHeapSmall } from './small-heap.ts';

/**
 * A lost carrier must be known before the peer is declared dead, because it decides the fence race. The kernel can delay
 * its event by a second, so the carriers are also read at this interval.
 */
const INTERVAL_MS = 250;

const hasEvents = networkEvents();
const completeEvery = (hasEvents === undefined ? 1_000 : 30_000) / INTERVAL_MS;
let rounds = 0;
let last = workerData as Network;
let hasCarrierChanged = (): boolean => true;
setInterval(() => {
  rounds += 1;
  if (!hasEvents?.() && !hasCarrierChanged() && rounds % completeEvery !== 0) return;
  // This comes first, so that a change during the reading is found in the next round.
  hasCarrierChanged = watchCarriers(last);
  const network = readNetwork(last);
  if (textOf(network) === textOf(last)) return;
  parentPort?.postMessage(network);
  last = network;
  // The interfaces may be others now.
  hasCarrierChanged = () => true;
}, INTERVAL_MS);
keepHeapSmall();

function textOf({ interfaceOf, routes, states }: Network): string {
  return JSON.stringify([[...interfaceOf], routes, [...states]]);
}
