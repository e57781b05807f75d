/** The worker thread that reads the network state. See network-watch.ts. */
import { parentPort, workerData } from 'node:worker_threads';
import { createNetworkReader, type Network } from '#src/host/kernel.ts';

/** A lost carrier must be known before the peer is declared dead, because it decides the fence race. */
const INTERVAL_MS = 250;

const read = createNetworkReader(workerData as Network);
setInterval(() => parentPort?.postMessage(read()), INTERVAL_MS);
