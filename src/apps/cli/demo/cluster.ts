/**
 * A cluster of daemons in a temporary directory, for the demo and the benchmarks. A separate process cleans up when the
 * calling program exits, even if it crashes. The cluster requires only Node.js, and does not need root.
 */
import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { chmodSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host, Random } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import { generateKey } from '#src/config/new-key.ts';
import { programFile } from '#src/host/installation.ts';
import { clusterXml, type Timing } from './cluster-xml.ts';
import { type DaemonChoice, type LocalNode, localNode } from './node.ts';
import { DIRECTORY_PREFIX } from './power.ts';

export interface Cluster {
  readonly directory: string;
  readonly nodes: readonly LocalNode[];
  /** Kills all processes and removes the directory. */
  end(): Promise<void>;
}

export interface ClusterOptions extends DaemonChoice {
  readonly name: string;
  readonly nodes: readonly string[];
  readonly timing: Timing;
  /** The <fence_daemon> element. */
  readonly fenceDaemon: string;
  /** Returns the <rm> element for a cluster in the given directory. */
  readonly rm: (directory: string) => string;
  /** Returns the fence agent script that wraps the given command. */
  readonly wrapAgent?: (command: string, directory: string) => string;
}

// Agents run with a minimal environment, so the command includes the full path of Node.js.
const AGENT = commandLine({ command: [process.execPath, programFile('cli/demo/fence-demo')] });
const plainAgent = (command: string): string => `#!/bin/sh\nexec ${command} "$@"\n`;

/** Creates the directory, the key, the fence agent and cluster.xml, but does not start any daemon. */
export async function prepareCluster(
  options: ClusterOptions,
  ports: Pick<Host, 'clock' | 'random'>,
): Promise<Cluster> {
  const addresses = await findAddresses(options.nodes.length, ports.random);
  // The path of a Unix socket is limited to 107 characters.
  const directory = mkdtempSync(join(tmpdir().length > 60 ? '/tmp' : tmpdir(), DIRECTORY_PREFIX));
  const guard = spawn(
    '/bin/sh',
    [
      '-c',
      `trap '' INT TERM HUP; cat; exec "$0" "$1" "$2"`,
      process.execPath,
      programFile('cli/demo/clear-demo'),
      directory,
    ],
    { detached: true, stdio: ['pipe', 'ignore', 'ignore'], cwd: '/' },
  );
  const ended = new Promise<void>((resolve) => guard.once('exit', () => resolve()));
  const keyFile = join(directory, 'authkey');
  const agent = join(directory, 'fence_demo');
  writeFileSync(keyFile, generateKey(ports.random), { mode: 0o600 });
  writeFileSync(agent, (options.wrapAgent ?? plainAgent)(AGENT, directory));
  chmodSync(agent, 0o755);
  const xml = clusterXml({
    name: options.name,
    version: 1,
    keyFile,
    port: addresses.port,
    timing: options.timing,
    fenceDaemon: options.fenceDaemon,
    rm: options.rm(directory),
    nodes: options.nodes.map((name, index) => ({
      name,
      ips: addresses.ips.map((link) => link[index] ?? ''),
      fence: { agent, port: name, directory },
    })),
  });
  writeFileSync(join(directory, 'cluster.xml'), xml);
  for (const name of options.nodes) {
    mkdirSync(join(directory, name));
    writeFileSync(join(directory, name, 'power'), 'off\n');
  }
  return {
    directory,
    nodes: options.nodes.map((name) => localNode(directory, name, ports, options)),
    end() {
      guard.stdin.end();
      return ended;
    },
  };
}

export interface Addresses {
  /** UDP for heartbeats and TCP for sessions, on every address. */
  readonly port: number;
  /** The IP addresses, indexed as `ips[link][node]`. */
  readonly ips: readonly (readonly string[])[];
}

function freeUdp(ip: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4');
    socket.once('error', () => resolve(false));
    socket.bind({ address: ip, port, exclusive: true }, () => socket.close(() => resolve(true)));
  });
}

function freeTcp(ip: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, ip, () => server.close(() => resolve(true)));
  });
}

/**
 * Finds a free port, and free addresses in 127.0.0.0/8 for two links, so that several demos can run concurrently.
 * Rejects after 20 unsuccessful attempts.
 */
async function findAddresses(nodes: number, random: Random): Promise<Addresses> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const port = 20_000 + random.below(10_000); // below the ephemeral port range
    const net = 1 + random.below(250);
    const ips = [0, 1].map((link) =>
      Array.from({ length: nodes }, (_, index) => `127.${net}.${link}.${index + 1}`),
    );
    const all = ips.flat();
    const free = await Promise.all(all.flatMap((ip) => [freeUdp(ip, port), freeTcp(ip, port)]));
    if (free.every(Boolean)) return { port, ips };
  }
  throw new Error('no free addresses on the loopback interface (127.0.0.0/8, ports 20000 to 29999)');
}
