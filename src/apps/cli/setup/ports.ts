/** External access for the setup commands: shells on the hosts, local fence agents and the terminal. */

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

/** If `mayAsk` is false, there are no prompts, even on a terminal. */
export function createSetupPorts(mayAsk: boolean): SetupPorts {
  const asker = mayAsk ? terminalAsker() : undefined;
  const files = createFiles();
  const agentPorts = createTryPorts();
  // ssh needs the environment, for example to find ssh-agent.
  const env = Object.fromEntries(
    Object.entries(process.env).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
  /** In non-interactive mode, ssh must not prompt either. */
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
  if (data === undefined) throw new CliError(`${path} does not exist`);
  const [line = ''] = new TextDecoder().decode(data).split(/\r?\n/, 1);
  if (line === '')
    throw new CliError(`the first line of ${path === '-' ? 'standard input' : path} contains no password`);
  return line;
}

/** Tests a node's configured fence devices from this host. */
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
