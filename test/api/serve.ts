/** A control server on a real Unix socket in a temporary directory, which is removed when the test ends. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type ControlClient, createControlClient } from '#src/api/client.ts';
import type { ReadControl } from '#src/api/operations.ts';
import { type ControlServer, serveControl } from '#src/api/server.ts';
import type { Clock, Log } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { claim, publish, remove } from '#src/host/control-socket.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { type MemoryCluster, memoryCluster } from './memory-cluster.ts';
import { healthy } from './sample-status.ts';

export interface Served {
  readonly cluster: MemoryCluster;
  readonly client: ControlClient;
  readonly directory: string;
  readonly socketPath: string;
  readonly server: ControlServer;
  /** The errors that the server logged. */
  readonly errors: unknown[];
}

export async function tempDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'picket-control-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

export async function serve(
  options: {
    access?: 'read' | 'write';
    clock?: Clock;
    cluster?: MemoryCluster;
    /** Replaces the cluster on a read-only socket. */
    reading?: ReadControl;
    at?: string;
  } = {},
): Promise<Served> {
  const directory = await tempDirectory();
  const access = options.access ?? 'write';
  const socketPath = options.at ?? join(directory, access === 'read' ? 'status.sock' : 'control.sock');
  const cluster = options.cluster ?? memoryCluster(healthy());
  const errors: unknown[] = [];
  const log: Log = { ...SILENT, error: (fields) => errors.push(fields), child: () => log };
  const server = await serveControl({
    ...(access === 'read' ? { access, control: options.reading ?? cluster } : { access, control: cluster }),
    socketPath,
    clock: options.clock ?? createClock(),
    log,
    sockets: { claim, publish, remove },
  });
  onTestFinished(() => server.close());
  return { cluster, client: createControlClient(socketPath), directory, socketPath, server, errors };
}

export interface RawAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export function parseAnswer(text: string): RawAnswer {
  const split = text.indexOf('\r\n\r\n');
  const [first = '', ...lines] = text.slice(0, split).split('\r\n');
  const headers: Record<string, string> = {};
  for (const line of lines) {
    const colon = line.indexOf(':');
    headers[line.slice(0, colon).toLowerCase()] = line.slice(colon + 1).trim();
  }
  return { status: Number(first.split(' ')[1]), headers, body: text.slice(split + 4) };
}
