/** A demo node: a daemon in its own process group, with a directory that serves as its disk and power switch. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '#src/base/ports.ts';
import { commandFile } from '#src/host/installation.ts';
import { cutPower } from './power.ts';

export interface LocalNode {
  readonly name: string;
  readonly directory: string;
  readonly socket: string;
  /** Boots the node with an empty runtime directory and a new boot ID. Calls `ended` when the daemon exits. */
  start(ended?: (how: string) => void): void;
  /** Simulates a power loss by killing all of the node's processes. Resolves with the wall-clock time of the kill. */
  kill(): Promise<number>;
  /** Whether the node must be booted because it was powered on since the last `start`, for example by a fence. */
  switchedOn(): boolean;
  /** The daemon's process id while it runs. */
  pid(): number | undefined;
  /** The last lines of the daemon's log. */
  logTail(lines: number): string;
}

export interface DaemonChoice {
  readonly logLevel?: string;
  /** A command to run instead of the installed picketd. */
  readonly command?: readonly string[];
}

/** `parent` contains cluster.xml and one directory per node. */
export function localNode(
  parent: string,
  name: string,
  { clock, random }: Pick<Host, 'clock' | 'random'>,
  { logLevel = 'info', command = [] }: DaemonChoice = {},
): LocalNode {
  const [program = commandFile('picketd'), ...first] = command;
  const directory = join(parent, name);
  const run = join(directory, 'run');
  const log = join(directory, 'daemon.log');
  const power = join(directory, 'power');
  let daemon: ChildProcess | undefined;
  let button = '';
  const options = { config: join(parent, 'cluster.xml'), node: name, state: join(directory, 'state'), run };
  return {
    name,
    directory,
    socket: join(run, 'control.sock'),
    start(ended) {
      mkdirSync(join(directory, 'state'), { recursive: true });
      rmSync(run, { recursive: true, force: true });
      mkdirSync(run);
      writeFileSync(join(directory, 'boot-id'), `${Buffer.from(random.bytes(16)).toString('hex')}\n`);
      if (!readText(power).startsWith('on')) writeFileSync(power, 'on\n');
      button = readText(power);
      const out = openSync(log, 'a');
      const settings = Object.entries({
        ...options,
        'boot-id-file': join(directory, 'boot-id'),
        'log-level': logLevel,
      });
      daemon = spawn(program, [...first, ...settings.flatMap(([key, value]) => [`--${key}`, value])], {
        cwd: '/',
        detached: true,
        stdio: ['ignore', out, out],
        env: { PATH: process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin' },
      });
      daemon.on('error', (error) => ended?.(error.message));
      daemon.on('exit', (code, signal) =>
        ended?.(signal === null ? `exit code ${code}` : `killed by ${signal}`),
      );
      closeSync(out);
    },
    async kill() {
      const at = clock.wall();
      daemon?.kill('SIGKILL');
      await cutPower(directory, clock);
      return at;
    },
    switchedOn() {
      const now = readText(power);
      return now.startsWith('on') && now !== button;
    },
    pid: () => (daemon?.exitCode === null && daemon.signalCode === null ? daemon.pid : undefined),
    logTail: (lines) => readText(log).trimEnd().split('\n').slice(-lines).join('\n'),
  };
}

function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
