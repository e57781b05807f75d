/**
 * Records the lockspace configuration that this node has given its kernel, for the next daemon. Like the kernel's
 * state, the notes last for one boot. They are written so that a crash can cause a lockspace to be started once too
 * often, but never to be left stopped.
 */
import { parseJson } from '#src/base/json.ts';
import { type Files, readText } from '#src/base/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Round } from './plan.ts';

export interface LockspaceNotes {
  /** The boot IDs of the nodes that the kernel may connect to. A node without one is being added or removed. */
  readonly peers: Readonly<Record<NodeId, string>>;
  readonly started: Readonly<Record<string, StartNote>>;
  readonly settled: Readonly<Record<string, number>>;
  /** Lockspaces that this node left with a dirty journal, until the coordinator confirms that the others replay it. */
  readonly withdrawn: readonly string[];
  /** The answer to an event that may not have reached the kernel. */
  readonly answering?: Answering | undefined;
  /**
   * Set while a daemon checks whether the lockspaces are stopped. That can be determined only once, so a daemon that
   * finds this flag set treats them as stopped.
   */
  readonly taking?: boolean;
}

export interface Answering {
  readonly lockspace: string;
  readonly how: 'joined' | 'left' | 'refused';
}

interface StoredNotes extends Partial<LockspaceNotes> {
  readonly boot: string;
}

export interface StartNote {
  readonly round: Round;
  readonly members: readonly NodeId[];
  readonly stopped: boolean;
}

export const NO_NOTES: LockspaceNotes = { peers: {}, started: {}, settled: {}, withdrawn: [] };

/** Undefined if there are none for this boot. Rejects with HostError. */
export async function readNotes(
  files: Files,
  path: string,
  boot: string,
): Promise<LockspaceNotes | undefined> {
  const stored = parseJson<StoredNotes | null>((await readText(files, path)) ?? '');
  return stored?.boot === boot ? { ...NO_NOTES, ...stored } : undefined;
}

export function writeNotes(files: Files, path: string, notes: StoredNotes): Promise<void> {
  return files.writeDurably(path, new TextEncoder().encode(JSON.stringify(notes)), 0o600);
}
