/** A test bed for agents, with real commands and files and a temporary run directory. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseRecord } from '#src/agents/process-record.ts';
import type { Operation } from '#src/config/agent.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { SILENT } from '#test/host/silent-log.ts';

export const ports = { clock: createClock(), commands: createCommands(), files: createFiles() };

export interface Fixture {
  readonly directory: string;
  path(name: string): string;
  /** The lines of a file in the directory, or none if the file does not exist. */
  lines(name: string): readonly string[];
  operation(fields: Partial<Operation> & { readonly attributes?: Record<string, string> }): Operation;
  /** Kills all programs of this bed's `process` resources, and removes the directory. */
  clear(): void;
}

export function makeFixture(): Fixture {
  const directory = mkdtempSync(join(tmpdir(), 'picket-fix-'));
  const path = (name: string): string => join(directory, name);
  return {
    directory,
    path,
    lines: (name) => {
      try {
        return readFileSync(path(name), 'utf8')
          .split('\n')
          .filter((line) => line !== '');
      } catch {
        return [];
      }
    },
    operation: ({ attributes = {}, ...fields }) => ({
      resource: { type: 'test', name: 'it', attributes },
      service: 'service:web',
      nodeName: 'node1',
      clusterName: 'lab',
      runDirectory: join(directory, 'run'),
      ports,
      log: SILENT,
      timeout: 10_000,
      cancel: new AbortController().signal,
      started: () => {},
      ...fields,
    }),
    clear: () => {
      for (const process of recorded(join(directory, 'run', 'process')))
        ports.commands.signalGroup(process, 'SIGKILL');
      rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
    },
  };
}

function recorded(directory: string) {
  let names: string[] = [];
  try {
    names = readdirSync(directory).filter((name) => name.endsWith('.stat'));
  } catch {
    // No program was started.
  }
  return names
    .map((name) => parseRecord(readFileSync(join(directory, name), 'utf8')))
    .filter((process) => process !== undefined);
}
