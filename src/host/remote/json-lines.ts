/**
 * The connection between a command and its helper, which runs locally or through ssh. Each message is a line of JSON on
 * the helper's standard input or output, and an empty line is a keepalive. The two sides may run different releases.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface, type Interface } from 'node:readline';
import type { Readable } from 'node:stream';
import { parseJson } from '#src/base/json.ts';
import type { Millis, Program } from '#src/base/ports.ts';
import { whenEnded } from '../shell.ts';

const KEEPALIVE_MS: Millis = 5_000;
const TICK_MS: Millis = 1_000;

export interface Helper<Request> {
  readonly child: ChildProcessWithoutNullStreams;
  send(request: Request): void;
  /** Closes the connection. A helper that hangs must not keep this process alive. */
  release(): void;
}

/** `lost` is called when the program exits or cannot be started. The code is its exit code, if it has one. */
export function startHelper<Request, Reply>(
  { file, args, env, detached = false }: Program & { readonly detached?: boolean },
  receive: (reply: Reply) => void,
  lost: (code: string, message: string) => void,
): Helper<Request> {
  const child = spawn(file, args, { env: { ...env }, detached });
  const keepalive = setInterval(() => child.stdin.writable && child.stdin.write('\n'), KEEPALIVE_MS).unref();
  whenEnded(child, ({ code, message }) => lost(String(child.exitCode ?? code), message));
  readMessages(child.stdout, receive);
  return {
    child,
    send: (request) => void child.stdin.write(`${JSON.stringify(request)}\n`),
    release() {
      clearInterval(keepalive);
      for (const stream of child.stdio) stream?.destroy();
      child.unref();
    },
  };
}

/**
 * Serves until the returned controller is aborted, which happens when the command is gone. sshd takes hours to detect that the command's
 * host has crashed, so a silence of `limit` has the same effect.
 */
export function serveRequests<Request>(limit: Millis, receive: (request: Request) => void): AbortController {
  const closed = new AbortController();
  const close = (): void => closed.abort();
  // This counts ticks, so that the time during which this process is suspended does not count.
  let silence: Millis = 0;
  const ticks = setInterval(() => {
    silence += TICK_MS;
    if (silence >= limit) close();
  }, TICK_MS);
  readMessages<Request>(process.stdin, (request) => closed.signal.aborted || receive(request))
    .on('close', close)
    .on('line', () => {
      silence = 0;
    });
  process.stdout.removeAllListeners('error').on('error', close);
  for (const signal of ['SIGINT', 'SIGHUP', 'SIGTERM']) process.on(signal, close);
  closed.signal.addEventListener('abort', () => {
    clearInterval(ticks);
    process.stdin.destroy();
  });
  return closed;
}

/** The leading line break ends an incomplete line of a login script. */
export function sendReply<Reply>(reply: Reply): void {
  process.stdout.write(`\n${JSON.stringify(reply)}\n`);
}

/** Other lines are keepalives, or come from a login script. */
function readMessages<Message>(input: Readable, receive: (message: Message) => unknown): Interface {
  return createInterface({ input }).on('line', (line) => {
    const message = parseJson<Message>(line);
    if (typeof message === 'object' && message !== null) receive(message);
  });
}
