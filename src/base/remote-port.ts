/** Root access to a node for the storage commands. No argument is passed through a shell. */
import type { Millis } from './ports.ts';

/** Every method rejects with HostError if the connection is lost. */
export interface RemoteHost {
  run(argv: readonly string[], options: RunOptions): Promise<Exit>;
  /** Returns up to CHUNK_BYTES from that offset, or undefined if the file does not exist. */
  read(path: string, offset: number): Promise<Uint8Array | undefined>;
  /** Replaces the file atomically and durably, and creates its directory. */
  write(path: string, data: Uint8Array, mode: number): Promise<void>;
  append(path: string, data: Uint8Array): Promise<void>;
}

export interface RunOptions {
  readonly input?: string;
  /** A program without a timeout is terminated when the connection is lost. Any other program is allowed to finish. */
  readonly timeout?: Millis;
  /** Receives each line of the standard output while the program runs. A carriage return also ends a line. */
  readonly onProgress?: (line: string) => void;
}

export interface Exit {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The exit code for a program that is not installed. */
export const NOT_FOUND = 127;
export const CHUNK_BYTES: number = 4 << 20;

/** Each message is a line of JSON, with file contents in base64. An empty line is a keepalive. */
export type RemoteRequest =
  | ({ readonly action: 'run'; readonly argv: readonly string[]; readonly reportsProgress: boolean } & Omit<
      RunOptions,
      'onProgress'
    >)
  | { readonly action: 'read'; readonly path: string; readonly offset: number }
  | { readonly action: 'write'; readonly path: string; readonly data: string; readonly mode: number }
  | { readonly action: 'append'; readonly path: string; readonly data: string };

/** The server sends a reply with the ID 0 when it is ready. */
export interface RemoteReply {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
  /** A line for `onProgress`. The final reply follows later. */
  readonly progress?: string;
}

/**
 * The helper exits after this time without a keepalive. sshd takes hours to detect that the client's host has crashed, and
 * the helper would hold the lock until then. A paused terminal also stops the keepalives, so the time is generous.
 */
export const SILENCE_MS: Millis = 90_000;
