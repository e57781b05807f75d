/** Messages between two threads of this process, in order. */
import type { MessagePort, Worker } from 'node:worker_threads';

export interface ThreadChannel {
  /** Sends a message, which can be any value that structuredClone accepts. */
  readonly send: (message: unknown) => void;
  readonly receive: (listener: (message: unknown) => void) => void;
}

export function channelOf(port: MessagePort | Worker): ThreadChannel {
  return {
    send: (message) => port.postMessage(message, []),
    receive: (listener) => port.on('message', listener),
  };
}
