/**
 * Preserves record fields that were written by a later version of Picket. They are copied unchanged whenever a record
 * is rewritten, so that they survive a coordinator of this version.
 */
import type { Ledger, NodeRecord } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { CONFIG_KEY, type ConfigRecord } from './config-record.ts';
import { type FenceRecord, isServiceKey } from './records.ts';

type Fields<T> = Readonly<Record<keyof T, true>>;

const SERVICE: Fields<ServiceEntry> = {
  state: true,
  foreignState: true,
  owner: true,
  migration: true,
  lastOwner: true,
  after: true,
  target: true,
  targetBy: true,
  resumes: true,
  held: true,
  frozen: true,
  restarts: true,
  failedOn: true,
  clearedFailures: true,
  notTo: true,
  canceled: true,
  evacuation: true,
  home: true,
  unsteady: true,
  partial: true,
  paused: true,
  checked: true,
  arrival: true,
  choice: true,
  stoppedFor: true,
  cause: true,
  frozenBy: true,
  told: true,
  forcedOff: true,
  since: true,
  why: true,
};

const NODE: Fields<NodeRecord> = {
  standing: true,
  incarnation: true,
  predecessors: true,
  since: true,
  why: true,
  byTime: true,
  unwritable: true,
  before: true,
};

const FENCE: Fields<FenceRecord> = {
  node: true,
  boot: true,
  by: true,
  asked: true,
  drill: true,
  wish: true,
  lookFirst: true,
  mayBeBooting: true,
  staysOff: true,
  state: true,
  method: true,
  device: true,
  why: true,
  silent: true,
  silence: true,
  agentMs: true,
  offMs: true,
  wasOn: true,
  began: true,
  ended: true,
  attempts: true,
  lastError: true,
  unreachable: true,
  notPassword: true,
  retryAt: true,
  evidence: true,
  alreadyOff: true,
  resumed: true,
  refuted: true,
  repeats: true,
  restore: true,
  powerOnError: true,
  leftOff: true,
  helper: true,
  unanswered: true,
  spared: true,
  early: true,
  answered: true,
  hostSilent: true,
  booted: true,
  rejoinedWith: true,
};

const CONFIG: Fields<ConfigRecord> = {
  version: true,
  digest: true,
  at: true,
  by: true,
  why: true,
  changing: true,
};

function knownOf(key: string): Readonly<Record<string, true>> | undefined {
  if (isServiceKey(key)) return SERVICE;
  if (key.startsWith('node:')) return NODE;
  if (key.startsWith('fence:')) return FENCE;
  return key === CONFIG_KEY ? CONFIG : undefined;
}

/** Returns the values, extended with any unknown fields of the existing records. */
export function withForeignFields(
  ledger: Ledger,
  values: ReadonlyMap<string, unknown>,
): ReadonlyMap<string, unknown> {
  let kept: Map<string, unknown> | undefined;
  for (const [key, value] of values) {
    const foreign = foreignFields(key, ledger.get(key)?.value);
    if (foreign === undefined || typeof value !== 'object' || value === null) continue;
    kept ??= new Map(values);
    kept.set(key, { ...value, ...foreign });
  }
  return kept ?? values;
}

function foreignFields(key: string, before: unknown): object | undefined {
  const known = knownOf(key);
  if (known === undefined || typeof before !== 'object' || before === null) return undefined;
  const foreign = Object.entries(before).filter(([field]) => !Object.hasOwn(known, field));
  return foreign.length === 0 ? undefined : Object.fromEntries(foreign);
}
