/**
 * Checks whether this host could take over a guest that is running elsewhere. The full check starts several programs, so
 * it is repeated only if the guest's definition has changed, one of its paths has appeared or disappeared, or one of its
 * block devices has become read-only.
 */
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { isReadOnly } from '#src/preflight/guests/disk-check.ts';
import { type StandbyFit, standbyFit } from '#src/preflight/guests/fit-check.ts';
import type { GuestFinding } from '#src/preflight/guests/guest-types.ts';
import { inspectPaths, type Observation } from '#src/preflight/paths.ts';
import { providedFor } from '#src/preflight/provided.ts';
import type { SyncContext } from './sync-context.ts';

export interface StandbyCheck {
  /** Returns the previous findings if the check is inconclusive. Never rejects. */
  findings(context: SyncContext): Promise<readonly GuestFinding[]>;
  forget(guest: string): void;
}

interface Checked extends StandbyFit {
  readonly digest: string;
  /** The state of the paths before the check. */
  readonly observed: string;
  readonly at: Millis;
}

const RECHECK: Millis = 60 * 60_000;
/** The interval while a finding's repair would not be visible in the guest's paths. */
const RECHECK_FAILED: Millis = 20_000;
/** The guests share one inspection of all their paths for this long. */
const OBSERVATION_AGE: Millis = 15_000;
/** A process that hangs on dead storage may be unkillable, so an inspection that timed out is not repeated soon. */
const TIMED_OUT_AGE: Millis = 2 * 60_000;

export function createStandbyCheck(config: () => ClusterConfig): StandbyCheck {
  const checked = new Map<string, Checked>();
  let shared = { until: 0, asked: new Set<string>(), seen: new Map() as ReadonlyMap<string, Observation> };

  /** Returns the state of each path, or undefined if the storage of one of them did not respond. */
  async function observe(
    { ports }: SyncContext,
    paths: readonly string[],
  ): Promise<readonly string[] | undefined> {
    if (ports.clock.now() >= shared.until || !paths.every((path) => shared.asked.has(path))) {
      const asked = new Set([...paths, ...[...checked.values()].flatMap((one) => pathsOf(one))]);
      const seen = await inspectPaths(ports, [...asked]);
      shared = {
        asked,
        seen,
        until: ports.clock.now() + (seen.size < asked.size ? TIMED_OUT_AGE : OBSERVATION_AGE),
      };
    }
    const states = paths.flatMap((path) => shared.seen.get(path)?.is ?? []);
    return states.length === paths.length ? states : undefined;
  }

  async function fullCheck(context: SyncContext, digest: string): Promise<StandbyFit | undefined> {
    const definition = await context.store.read(digest);
    if (definition === undefined) return undefined;
    let isInconclusive = false;
    const virsh: Virsh = async (...args) => {
      const answer = await context.virsh(...args);
      isInconclusive ||= answer.kind === 'silent';
      return answer;
    };
    const fit = await standbyFit(context.ports, virsh, definition, providedFor(config(), context.guest));
    return isInconclusive ? undefined : fit;
  }

  /**
   * The paths of a new definition are known only after its check, and may have changed in between. Unless the check and
   * the paths agree that nothing is missing, the result matches no later observation, so the check is repeated.
   */
  async function firstBaseline(context: SyncContext, fit: StandbyFit): Promise<string> {
    const states = await observe(context, pathsOf(fit));
    return states === undefined || preventsStart(fit) || lacksPath(fit, states) ? '' : states.join(' ');
  }

  return {
    async findings(context) {
      const { guest, ports } = context;
      const digest = guestRecord(context.ledger(), guest)?.digest ?? '';
      const last = checked.get(guest);
      const current = last?.digest === digest ? last : undefined;
      const states = current === undefined ? [] : await observe(context, pathsOf(current));
      if (states === undefined) return last?.findings ?? [];
      const observed = states.join(' ');
      const readOnly = await Promise.all((current?.writable ?? []).map((one) => isReadOnly(ports, one)));
      const isUnchanged = current?.observed === observed && !readOnly.includes(true);
      if (isUnchanged && ports.clock.now() - current.at < intervalOf(current, states))
        return current.findings;
      const fit = await fullCheck(context, digest);
      if (fit === undefined) return last?.findings ?? [];
      const baseline = current === undefined ? await firstBaseline(context, fit) : observed;
      checked.set(guest, { ...fit, digest, observed: baseline, at: ports.clock.now() });
      return fit.findings;
    },
    forget: (guest) => void checked.delete(guest),
  };
}

function pathsOf({ required, indicators }: StandbyFit): readonly string[] {
  return [...required, ...indicators];
}

function preventsStart({ findings }: StandbyFit): boolean {
  return findings.some(({ stops }) => stops === 'start');
}

function lacksPath({ required }: StandbyFit, states: readonly string[]): boolean {
  return states.slice(0, required.length).includes('missing');
}

function intervalOf(fit: StandbyFit, states: readonly string[]): Millis {
  return preventsStart(fit) && !lacksPath(fit, states) ? RECHECK_FAILED : RECHECK;
}
