/**
 * Accesses a device from a dedicated thread, one call at a time. The thread pool cannot be used for a watchdog. A hung
 * disk can occupy all of its threads, and a hung device would occupy a thread that ledger writes need.
 */
import { Worker } from 'node:worker_threads';
import type { Millis } from '#src/base/ports.ts';

/** Each call rejects with the system error. */
export interface DeviceThread {
  /** Follows symbolic links, and returns the resulting path with its `st_mode`. */
  resolve(path: string): Promise<{ readonly path: string; readonly mode: number }>;
  open(path: string, flags: number): Promise<number>;
  /** Resolves with false, without writing, if the write cannot begin within that time. */
  write(fd: number, text: string, within: Millis): Promise<boolean>;
  close(fd: number): Promise<void>;
  readonly release: CallThread['release'];
}

interface CallThread {
  readonly call: <T>(...request: readonly unknown[]) => Promise<T>;
  /** Frees the memory of an idle thread. The next call starts another thread, which can use the same descriptors. */
  readonly release: () => void;
}

interface Reply {
  readonly value?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
}

/**
 * The code is inline, because a package upgrade may have replaced the files by the time the thread starts. The thread
 * allocates little, so it compacts its heap only once, before the first call.
 */
const program = (definitions: string): string => `
const fs = require('node:fs');
const { parentPort } = require('node:worker_threads');
const calls = { id: () => Number(fs.readlinkSync('/proc/thread-self').split('/').at(-1)) };
${definitions}
globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'last-resort' });
parentPort.on('message', ([name, ...args]) => {
  try {
    parentPort.postMessage({ value: calls[name](...args) });
  } catch ({ code, errno, message }) {
    parentPort.postMessage({ error: { code, errno, message } });
  }
});`;

const DEVICE_CALLS = `Object.assign(calls, {
  resolve: (path) => ({ mode: fs.statSync(path).mode, path: fs.realpathSync(path) }),
  open: fs.openSync,
  write: (fd, text, deadline) => Number(process.hrtime.bigint()) / 1e6 <= deadline && fs.writeSync(fd, text) > 0,
  close: fs.closeSync,
});`;

/**
 * `call` executes a call by its name. `definitions` is JavaScript that adds functions to `calls`. The
 * thread starts at the first call, and `started` then receives its kernel thread ID.
 */
export function createCallThread(definitions: string, started: (thread: number) => void): CallThread {
  const pending: ((reply: Reply) => void)[] = [];
  let worker: Worker | undefined;

  function start(): Worker {
    const created = new Worker(program(definitions), {
      eval: true,
      execArgv: ['--disable-warning=ExperimentalWarning'],
      trackUnmanagedFds: false,
    });
    created.on('message', (reply: Reply) => {
      pending.shift()?.(reply);
      if (pending.length === 0) created.unref();
    });
    // The next call starts another thread, which can use the same descriptors.
    created.on('error', ({ message }: Error) => {
      worker = undefined;
      for (const settle of pending.splice(0)) settle({ error: { code: 'EIO', message } });
    });
    send<number>(created, ['id']).then(started, () => {});
    return created;
  }

  function send<T>(to: Worker, request: readonly unknown[]): Promise<T> {
    to.ref();
    to.postMessage(request);
    return new Promise((resolve, reject) => {
      pending.push(({ value, error }) =>
        error === undefined ? resolve(value as T) : reject(Object.assign(new Error(), error)),
      );
    });
  }

  return {
    async call(...request) {
      worker ??= start();
      return send(worker, request);
    },
    release() {
      if (pending.length > 0) return;
      void worker?.terminate();
      worker = undefined;
    },
  };
}

export function createDeviceThread(started: (thread: number) => void): DeviceThread {
  const { call, release } = createCallThread(DEVICE_CALLS, started);
  return {
    release,
    resolve: (path) => call('resolve', path),
    open: (path, flags) => call('open', path, flags),
    write: (fd, text, within) => call('write', fd, text, Number(process.hrtime.bigint()) / 1e6 + within),
    close: (fd) => call('close', fd),
  };
}
