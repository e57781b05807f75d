/**
 * A cluster of daemons on this machine in a folder of its own, with a guard that ends all of it when its owner ends, in
 * whatever way. Used by the demo and by the benchmarks; needs neither root nor anything but Node.
 */
import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { chmodSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { commandLine } from '#src/conditions/step.ts';
import { generateKey } from '#src/config/key-file.ts';
import { programFile } from '#src/host/installation.ts';
import type { Host, Random } from '#src/host/ports.ts';
import { clusterXml, type Timing } from './cluster-xml.ts';
import { type DaemonChoice, type LocalNode, localNode } from './node.ts';
import { FOLDER_PREFIX } from './power.ts';

export interface Cluster {
  readonly folder: string;
  readonly nodes: readonly LocalNode[];
  /** Ends everything and removes the folder; resolves when that is done. */
  end(): Promise<void>;
}

export interface ClusterOptions extends DaemonChoice {
  readonly name: string;
  readonly nodes: readonly string[];
  readonly timing: Timing;
  /** The element <fence_daemon>. */
  readonly fenceDaemon: string;
  /** The element <rm>, for a cluster in this folder. */
  readonly rm: (folder: string) => string;
  /** The text of the fence agent's script, around the command that does the work. */
  readonly wrapAgent?: (command: string, folder: string) => string;
}

// Agents run with a plain environment, so it names the Node that runs us.
const AGENT = commandLine({ command: [process.execPath, programFile('cli/demo/fence-demo')] });
const plainAgent = (command: string): string => `#!/bin/sh\nexec ${command} "$@"\n`;

/** Makes the folder, the key, the fence agent and cluster.xml; starts no daemon yet. */
export async function prepareCluster(
  options: ClusterOptions,
  ports: Pick<Host, 'clock' | 'random'>,
): Promise<Cluster> {
  const addresses = await findAddresses(options.nodes.length, ports.random);
  // The path of a Unix socket holds 107 characters at most.
  const folder = mkdtempSync(join(tmpdir().length > 60 ? '/tmp' : tmpdir(), FOLDER_PREFIX));
  const guard = spawn(
    '/bin/sh',
    [
      '-c',
      `trap '' INT TERM HUP; cat; exec "$0" "$1" "$2"`,
      process.execPath,
      programFile('cli/demo/clear-demo'),
      folder,
    ],
    { detached: true, stdio: ['pipe', 'ignore', 'ignore'], cwd: '/' },
  );
  const ended = new Promise<void>((resolve) => guard.once('exit', () => resolve()));
  const keyFile = join(folder, 'authkey');
  const agent = join(folder, 'fence_demo');
  writeFileSync(keyFile, generateKey(ports.random), { mode: 0o600 });
  writeFileSync(agent, (options.wrapAgent ?? plainAgent)(AGENT, folder));
  chmodSync(agent, 0o755);
  const xml = clusterXml({
    name: options.name,
    version: 1,
    keyFile,
    port: addresses.port,
    timing: options.timing,
    fenceDaemon: options.fenceDaemon,
    rm: options.rm(folder),
    nodes: options.nodes.map((name, index) => ({
      name,
      ips: addresses.ips.map((link) => link[index] ?? ''),
      fence: { agent, port: name, folder },
    })),
  });
  writeFileSync(join(folder, 'cluster.xml'), xml);
  for (const name of options.nodes) {
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, 'power'), 'off\n');
  }
  return {
    folder,
    nodes: options.nodes.map((name) => localNode(folder, name, ports, options)),
    end() {
      guard.stdin.end();
      return ended;
    },
  };
}

export interface Addresses {
  /** UDP for heartbeats and TCP for sessions, on every address. */
  readonly port: number;
  /** IP addresses per link (outer) and node (inner). */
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
 * Finds free loopback addresses and a free port, so that any number of demos can run at once. Two links for `nodes` nodes
 * in 127.0.0.0/8. Rejects when twenty choices were all taken.
 */
async function findAddresses(nodes: number, random: Random): Promise<Addresses> {
  for (let attempt = 0; attempt < 20; attempt++) {
    const port = 20_000 + random.below(10_000); // below the ports that the system hands out by itself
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
