/** The file in which the witness records the view that holds its vote. */
import * as v from 'valibot';
import type { Files } from '#src/base/ports.ts';
import { is } from '#src/wire/record-kind.ts';
import { LaterFormatError, readStored, writeStored } from '#src/wire/stored.ts';
import type { StoredVote } from './rule.ts';

const NAME = 'picket-witness';
const FORMAT = 1;
const REMEDY = 'remove the file while all nodes can reach each other, then restart the witness';

/** A vote without its epoch or lease could pass to a second partition, so such a file is treated as corrupt. */
const VOTE = is.shape({
  epoch: is.epoch,
  members: is.list(is.number),
  lease: is.number,
  former: is.optional(is.list(is.shape({ node: is.number, epoch: is.epoch }))),
  boots: is.optional(is.map(is.list(is.shape({ boot: is.text, view: is.number })))),
});

export type VoteFile =
  | { readonly ok: true; readonly vote: StoredVote | undefined }
  /** `problem` is a message for the administrator and includes the remedy. */
  | { readonly ok: false; readonly problem: string };

/** Reads the stored vote. Rejects with HostError if the file exists but cannot be read. */
export async function readVote(files: Pick<Files, 'read'>, path: string): Promise<VoteFile> {
  const bytes = await files.read(path);
  if (bytes === undefined) return { ok: true, vote: undefined };
  const stored = readStored(NAME, FORMAT, bytes);
  if (stored.kind === 'whole' && v.is(VOTE, stored.value))
    return { ok: true, vote: stored.value as StoredVote };
  if (stored.kind !== 'later') return { ok: false, problem: `${path} is corrupt; ${REMEDY}` };
  const { lines } = new LaterFormatError(path, FORMAT, stored.later, `or ${REMEDY}`);
  return { ok: false, problem: lines.join('; ') };
}

/** Stores the vote. Resolves when it is on the disk; rejects with HostError. */
export function writeVote(files: Files, path: string, vote: StoredVote): Promise<void> {
  return files.writeDurably(path, writeStored(NAME, FORMAT, JSON.stringify(vote)), 0o600);
}
