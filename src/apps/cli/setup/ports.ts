/** What `picket init` and its relatives need of the world: shells on hosts, fence agents that run here, and a person. */

import { type TryPorts, testFromHere, tryBmc } from '#src/apps/setup/try-device.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import type { Files, Random } from '#src/host/ports.ts';
import { createRandom } from '#src/host/random.ts';
import { openShell } from '#src/host/shell.ts';
import { CliError } from '../run.ts';
import { terminalAsker } from './ask.ts';
import type { GatherDeps } from './gather.ts';

export interface SetupPorts extends GatherDeps {
  readonly random: Random;
}

const SSH = ['-T', '-o', 'ConnectTimeout=10', '-o', 'ServerAliveInterval=10'];

/** `mayAsk` false: nobody is asked, also where there is a terminal. */
export function createSetupPorts(mayAsk: boolean): SetupPorts {
  const asker = mayAsk ? terminalAsker() : undefined;
  const files = createFiles();
  const agentPorts = createTryPorts();
  // An agent of ssh keys and the like are known by the environment.
  const env = Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
  /** Without a terminal ssh must not wait for a word either. */
  const mode = asker === undefined ? ['-o', 'BatchMode=yes'] : [];
  return {
    asker,
    open: (reach) =>
      openShell(
        reach === undefined
          ? { file: 'sh', args: [], env }
          : { file: 'ssh', args: [...SSH, ...mode, '-l', 'root', '--', reach, 'sh'], env },
      ),
    tryBmc: (node, bmc) => tryBmc(agentPorts, node, bmc),
    readSecret: (path) => readSecret(files, path),
    random: createRandom(),
  };
}

/** The first line of a file; `-` is standard input. */
async function readSecret(files: Files, path: string): Promise<string> {
  const data = await files.read(path === '-' ? '/dev/stdin' : path);
  if (data === undefined) throw new CliError(`there is no file ${path}`);
  const [line = ''] = new TextDecoder().decode(data).split(/\r?\n/, 1);
  if (line === '')
    throw new CliError(`${path === '-' ? 'standard input' : path} has no password in its first line`);
  return line;
}

/** Tries a node's devices from this host, by cluster.xml. */
export function createTester(): (
  ...about: Tail<Parameters<typeof testFromHere>>
) => ReturnType<typeof testFromHere> {
  const ports = createTryPorts();
  return (config, node, self) => testFromHere(ports, config, node, self);
}

function createTryPorts(): TryPorts {
  return {
    clock: createClock(),
    commands: createCommands(),
    datagrams: createDatagrams(),
    random: createRandom(),
    files: createFiles(),
  };
}

type Tail<T extends readonly unknown[]> = T extends readonly [unknown, ...infer Rest] ? Rest : never;
