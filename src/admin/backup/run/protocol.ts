/**
 * The messages between `picket guest backup` and its worker on a node. Only workers access the target, because a process
 * that waits for a hung file system can neither report that nor exit. Each message is a line of JSON, and an empty line is
 * a keepalive. The nodes may run different releases.
 */
import type { Millis } from '#src/base/ports.ts';
import type { CaptureDeps, Captured } from '../capture/capture.ts';
import type { applyRetention } from '../retention/apply.ts';

export const TICK_MS: Millis = 5_000;

export interface WorkerSettings extends Pick<CaptureDeps, 'scratch' | 'rate' | 'incremental'> {
  /** The target of a local worker. A remote one uses the target in its own settings, so no secret is sent. */
  readonly to?: string;
  readonly location: string;
  readonly keep: string;
  readonly dryRun: boolean;
  /** The start of the period of a scheduled run. */
  readonly period?: Millis | undefined;
}

export type Saving = Captured | { readonly movedTo: string };

/** A worker handles one call at a time, and `open` comes first. */
export interface WorkerCalls {
  /** Returns false if the node does not have this schedule. */
  open(settings: WorkerSettings): Promise<boolean>;
  check(request: null): Promise<void>;
  /** If `from` is set, the guest is read only from those nodes. */
  save(request: { readonly guest: string; readonly from?: readonly string[] }): Promise<Saving>;
  /** Verifies backups in turn, for about this long. Only a local worker receives this call. */
  verify(budget: Millis): Promise<void>;
  /** Returns the sources of the removed backups. */
  prune(saved: Parameters<typeof applyRetention>[2]): Promise<readonly string[]>;
  /** Lasts until the worker is closed, and stalls if the file system of the target hangs. */
  watch(request: null): Promise<void>;
}

export interface WorkerRequest {
  readonly call: keyof WorkerCalls;
  readonly argument: unknown;
}

/** Every message shows that the worker is making progress, and `active` has no other purpose. */
export type WorkerMessage =
  | { readonly type: 'active' }
  | { readonly type: 'progress'; readonly fraction: number }
  | { readonly type: 'line'; readonly text: string }
  | { readonly type: 'verification'; readonly text: string; readonly isDamage: boolean }
  | { readonly type: 'failed'; readonly code: string; readonly text: string }
  | { readonly type: 'result'; readonly value: unknown };
