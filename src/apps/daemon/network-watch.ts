/**
 * Keeps the network state current from a separate thread. Reading it waits for a kernel lock that a slow driver or the
 * removal of an interface can hold for a long time, and heartbeats must continue during that time.
 */
import { Worker } from 'node:worker_threads';
import { programFile } from '#src/host/installation.ts';
import { createNetworkReader, type Network, readNetwork } from '#src/host/kernel.ts';

/** Returns a function that returns the latest snapshot. Only this call blocks, unless the thread fails. */
export function watchNetwork(): () => Network {
  let latest = readNetwork();
  let current = (): Network => latest;
  // A snapshot that is never updated would be worse than a read that may block.
  const readDirectly = (): void => {
    current = createNetworkReader(latest);
  };
  try {
    new Worker(programFile('daemon/network-thread'), { workerData: latest })
      .on('message', (network: Network) => {
        latest = network;
      })
      .on('error', readDirectly)
      .unref();
  } catch {
    readDirectly();
  }
  return () => current();
}
