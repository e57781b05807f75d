/**
 * Prints the anonymous memory in MiB that the thread for /dev/ipmi0 adds to a process. A daemon in the lab reaches its BMC
 * through a socket, and does not start that thread. Run it with the options and the environment of the daemon.
 */
import { createIpmiThread } from '#src/host/ipmi-thread.ts';
import { memoryMiB } from './usage.ts';

/** The thread refuses the device before it opens anything. */
async function withAnotherThread(): Promise<number> {
  await createIpmiThread(() => {})
    .exchange('/dev/null', new Uint8Array(), 0)
    .catch(() => undefined);
  return memoryMiB(process.pid, '/proc', 'RssAnon');
}

// The first thread also pays for the support of threads, which the daemon has loaded anyway.
const before = await withAnotherThread();
console.log((await withAnotherThread()) - before);
