/** The file of the witness that says which view has its vote. */
import type { Files } from '#src/host/ports.ts';
import { LaterFormatError, readStored, writeStored } from '#src/wire/stored.ts';
import type { StoredVote } from './rule.ts';

const NAME = 'picket-witness';
const FORMAT = 1;
const WAY_OUT = 'remove it while all nodes see each other, and start the witness again';

export type VoteFile =
  | { readonly ok: true; readonly vote: StoredVote | undefined }
  /** `problem` is for an administrator, with the way out. */
  | { readonly ok: false; readonly problem: string };

/** Reads the stored vote. Rejects with HostError when the file is there and can't be read. */
export async function readVote(files: Files, path: string): Promise<VoteFile> {
  const bytes = await files.read(path);
  if (bytes === undefined) return { ok: true, vote: undefined };
  const stored = readStored(NAME, FORMAT, bytes);
  if (stored.kind === 'whole') return { ok: true, vote: stored.value as StoredVote };
  if (stored.kind === 'damaged') return { ok: false, problem: `${path} is corrupt: ${WAY_OUT}` };
  const { lines } = new LaterFormatError(path, FORMAT, stored.later, `or ${WAY_OUT}`);
  return { ok: false, problem: lines.join('; ') };
}

/** Stores the vote. Resolves when it is on the disk; rejects with HostError. */
export function writeVote(files: Files, path: string, vote: StoredVote): Promise<void> {
  return files.writeDurably(path, writeStored(NAME, FORMAT, JSON.stringify(vote)), 0o600);
}
