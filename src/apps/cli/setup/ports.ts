/** External access for the setup commands: shells on the hosts, local fence agents and the terminal. */
import { metadataReader } from '#src/admin/setup/device-options.ts';
import { openRootShell } from '#src/admin/setup/login.ts';
import { localProbe, type Probe } from '#src/admin/setup/probe.ts';
import type { TryPorts } from '#src/admin/setup/try-device.ts';
import { terminalAsker } from '#src/apps/cli/shared/ask.ts';
import { NO_LOG, type Random } from '#src/base/ports.ts';
import { readTextFile } from '#src/base/text-file.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import { createHttps } from '#src/host/https.ts';
import { createRandom } from '#src/host/random.ts';
import { openSequential } from '#src/host/sequential-file.ts';
import { CliError } from '../shared/run.ts';
import { printError } from '../shared/terminal.ts';
import type { GatherDeps } from './gather.ts';

export interface SetupPorts extends GatherDeps {
  readonly random: Random;
  /** The messages that were passed to `report`. */
  readonly notes: readonly string[];
}

/** If `mayAsk` is false, there are no prompts, even on a terminal. */
export function createSetupPorts(mayAsk: boolean): SetupPorts {
  const asker = mayAsk ? terminalAsker() : undefined;
  const agentPorts = { ...createTryPorts(), log: NO_LOG };
  const notes: string[] = [];
  return {
    asker,
    open: (reach, node) => openRootShell(reach, node, asker !== undefined),
    probe: localProbe(agentPorts),
    metadata: cached(metadataReader(agentPorts)),
    // Standard input can be read only once, but it may hold the password of several nodes.
    readSecret: cached(readSecret),
    report(text) {
      notes.push(text.trim());
      printError(text);
    },
    notes,
    random: createRandom(),
  };
}

function cached<T extends object>(load: (key: string) => T): (key: string) => T {
  const cache = new Map<string, T>();
  return (key) => cache.getOrInsertComputed(key, load);
}

export function createProbe(): Probe {
  return localProbe({ ...createTryPorts(), log: NO_LOG });
}

/** The first line of a file; `-` is standard input. */
async function readSecret(path: string): Promise<string> {
  await using file = openSequential(path === '-' ? '/dev/stdin' : path);
  const [line = ''] = (await readTextFile(path, file.next)).split(/[\r\n]/, 1);
  if (line === '') throw new CliError(`the first line of ${path === '-' ? 'standard input' : path} is empty`);
  return line;
}

export function createTryPorts(): TryPorts {
  return {
    clock: createClock(),
    commands: createCommands(),
    datagrams: createDatagrams(),
    https: createHttps(createFiles()),
    random: createRandom(),
    files: createFiles(),
  };
}
