/**
 * Kills all demo nodes and removes the directory given as the argument. The cleanup process that cluster.ts starts runs
 * this program when the demo exits.
 */
import { readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Clock } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { cutPower, DIRECTORY_PREFIX } from './power.ts';

async function clear(directory: string, clock: Clock): Promise<void> {
  if (!basename(directory).startsWith(DIRECTORY_PREFIX))
    throw new Error(`${directory} is not a demo directory`);
  const nodes = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  await Promise.all(nodes.map((node) => cutPower(join(directory, node.name), clock)));
  rmSync(directory, { recursive: true, force: true });
}

await clear(process.argv[2] ?? '', createClock());
