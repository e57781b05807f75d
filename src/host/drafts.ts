/**
 * The drafts of `picket config edit` and `picket guest edit`. Each has a private directory that survives a reboot and also
 * protects the editor's swap files. It is named after its process, because several operators may share one account.
 */
import { rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { HostError } from '#src/base/ports.ts';
import { createFiles } from './files.ts';
import { readProcess } from './process-table.ts';

export interface Draft {
  readonly path: string;
  text(): Promise<string>;
  /** The text from which the draft was derived. */
  base(): Promise<string>;
  save(text: string, base: string): Promise<void>;
  /** Whether an editor that was killed has left unsaved changes. */
  hasSwapFile(): Promise<boolean>;
  remove(): Promise<void>;
}

export interface DraftKind {
  /** Identifies the document. Only a draft of the same subject is resumed. */
  readonly subject: string;
  readonly fileName: string;
}

const files = createFiles();
/** The recovery files of vim, nano and Emacs. */
const SWAP_FILE = /\.sw.$|\.save|#$/;

export async function createDraft({ subject, fileName }: DraftKind, text: string): Promise<Draft> {
  const directory = `${await draftsOf(subject)}/${ownerName(process.pid)}`;
  await files.makeDirectory(directory, 0o700);
  const draft = draftIn(directory, fileName);
  await draft.save(text, text);
  return draft;
}

/** Takes over a draft whose process has exited. */
export async function findAbandonedDraft({ subject, fileName }: DraftKind): Promise<Draft | undefined> {
  const parent = await draftsOf(subject);
  const directory = `${parent}/${ownerName(process.pid)}`;
  for (const name of await files.list(parent)) {
    if (!/^\d+-\d+$/.test(name) || name === ownerName(Number.parseInt(name, 10))) continue;
    try {
      await files.rename(`${parent}/${name}`, directory);
      return draftIn(directory, fileName);
    } catch (error) {
      // Another operator has just taken it.
      if (!(error instanceof HostError) || error.code !== 'ENOENT') throw error;
    }
  }
  return undefined;
}

async function draftsOf(subject: string): Promise<string> {
  const state = process.env['XDG_STATE_HOME'] || `${homedir()}/.local/state`;
  const directory = `${state}/picket/${encodeURIComponent(subject)}`;
  await files.makeDirectory(directory, 0o700);
  return directory;
}

/** The start time distinguishes a process from a later one with the same PID. */
function ownerName(pid: number): string {
  return `${pid}-${readProcess(pid)?.startTicks}`;
}

async function read(path: string): Promise<string> {
  return Buffer.from((await files.read(path)) ?? []).toString();
}

function draftIn(directory: string, fileName: string): Draft {
  const path = `${directory}/${fileName}`;
  const basePath = `${directory}/base.xml`;
  return {
    path,
    text: () => read(path),
    base: () => read(basePath),
    async save(text, base) {
      // An interruption in between only repeats the merge. The other order would skip it.
      await files.writeDurably(path, Buffer.from(text), 0o600);
      await files.writeDurably(basePath, Buffer.from(base), 0o600);
    },
    hasSwapFile: async () => (await files.list(directory)).some((name) => SWAP_FILE.test(name)),
    remove: () => rm(directory, { recursive: true, force: true }),
  };
}
