/** The backup helper's access to files, sockets and background programs. Tests replace it with a model of a host. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type BigIntStats, existsSync, fdatasync, open, type StatsFs } from 'node:fs';
import { readdir, readFile, realpath, rename, rm, stat, statfs, truncate, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import type { Clock, Files } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { type MissingMount, missingMounts } from '#src/preflight/mounts.ts';
import { runProgram } from '../programs.ts';
import { relay } from './relay.ts';

/** The methods that are named after those of node:fs behave like them. */
export interface SourceFiles extends Pick<Files, 'read' | 'list'> {
  exists(path: string): boolean;
  /** Returns the paths of the regular files in the directory and its subdirectories. */
  filesBelow(directory: string): Promise<readonly string[]>;
  readFile(path: string): Promise<Buffer>;
  realpath(path: string): Promise<string>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options?: { readonly force: boolean }): Promise<void>;
  stat(
    path: string,
  ): Promise<Pick<BigIntStats, 'ino' | 'size' | 'mtimeNs' | 'isBlockDevice' | 'isDirectory'>>;
  statfs(path: string): Promise<Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'>>;
  truncate(path: string, length: number): Promise<void>;
  /** Keeps the file open. The result flushes it, and rejects if the kernel has failed to write any of it since. */
  watchWrites(path: string): Promise<() => Promise<void>>;
  writeFile(path: string, text: string): Promise<void>;
}

export interface SourcePorts {
  readonly clock: Clock;
  readonly files: SourceFiles;
  missingMount(path: string): Promise<MissingMount | undefined>;
  readonly relay: typeof relay;
  readonly runProgram: typeof runProgram;
  /** Starts a program that outlives this process. */
  startDetached(file: string, args: readonly string[]): Promise<void>;
}

export const ENVIRONMENT = { PATH: USUAL_PATH, LC_ALL: 'C', HOME: '/root' };

export function createSourcePorts(): SourcePorts {
  const { read, list } = createFiles();
  const files: SourceFiles = {
    read,
    list,
    exists: existsSync,
    filesBelow,
    readFile,
    realpath,
    rename,
    rm,
    stat: (path) => stat(path, { bigint: true }),
    statfs,
    truncate,
    watchWrites,
    writeFile,
  };
  const missingMount = async (path: string): Promise<MissingMount | undefined> =>
    (await missingMounts({ commands: createCommands() }, [path])).get(path);
  return { clock: createClock(), files, missingMount, relay, runProgram, startDetached };
}

async function watchWrites(path: string): Promise<() => Promise<void>> {
  const descriptor = await promisify(open)(path, 'r');
  return () => promisify(fdatasync)(descriptor);
}

async function filesBelow(directory: string): Promise<readonly string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => `${parentPath}/${name}`);
}

async function startDetached(file: string, args: readonly string[]): Promise<void> {
  const child = spawn(file, args, { env: ENVIRONMENT, detached: true, stdio: 'ignore' });
  await once(child, 'spawn');
  child.unref();
}
