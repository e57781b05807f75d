/**
 * Decides when a guest with a liveness check has booted, and when it is hung. A guest is hung only if it has responded
 * on this host before, and has then run for `alive_timeout` without a response or disk I/O. Any doubt restarts that time.
 * The state is kept only in memory, so a new daemon never recovers a guest that it has not seen respond.
 */
import { durationText } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { readTree } from '#src/base/xml/tree.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';
import { mayBeFrozen } from './backup.ts';
import { busyWith } from './busy.ts';
import { type Guest, isRunning, openGuest } from './guest.ts';
import { networkFault, type Route, routeTo, storageFault } from './host-faults.ts';
import { type Attempt, type LivenessCheck, livenessCheck, reachGuest } from './liveness-check.ts';

export interface Liveness {
  /** Begins the boot timeout. */
  started(operation: Operation): void;
  /** Discards the guest's history before it stops or migrates. */
  forget(operation: Operation): void;
  /** See Agent.isBooting. */
  isBooting(operation: Operation): Promise<boolean>;
  /** Adds the liveness check to the result of a periodic monitor. */
  judge(guest: Guest, result: MonitorResult): Promise<MonitorResult>;
  /** Whether the last monitor found the guest hung. */
  isHung(operation: Operation): boolean;
}

interface History {
  readonly startedAt: Millis;
  /** The last check to which the guest responded, and the route at that time. */
  responded?: { readonly check: string; readonly route: Route | undefined };
  /** The number of consecutive attempts without a response. */
  misses: number;
  /** The current period without a response or disk I/O. `requests` is the disks' request counter. */
  silence?: { readonly duration: Millis; readonly at: Millis; readonly requests: number } | undefined;
  isHung: boolean;
}

/** The guest was not observed during a longer gap between two monitors, so only this much of it is counted. */
const LONGEST_GAP_MS: Millis = 20_000;

export function createLiveness(): Liveness {
  const histories = new Map<string, History>();

  function begin(name: string, startedAt: Millis): History {
    const history = { startedAt, misses: 0, isHung: false };
    histories.set(name, history);
    return history;
  }

  return {
    started: ({ resource, ports }) => void begin(resource.name, ports.clock.now()),
    forget: ({ resource }) => void histories.delete(resource.name),
    isHung: ({ resource }) => histories.get(resource.name)?.isHung === true,
    async isBooting(operation) {
      const check = livenessCheck(operation.resource.attributes);
      const history = histories.get(operation.resource.name);
      if (check === undefined || history === undefined || !mayBeBooting(operation, check, history))
        return false;
      return (await attempt(await openGuest(operation), check, history)).kind !== 'responded';
    },
    async judge(guest, result) {
      const { operation, name } = guest;
      if (operation.periodic !== true) return result;
      const check = livenessCheck(operation.resource.attributes);
      const history = histories.get(name) ?? begin(name, -Infinity);
      history.isHung = false;
      if (check !== undefined && result.status === 'running')
        return (await monitorLiveness(guest, check, history)) ?? result;
      history.misses = 0;
      history.silence = undefined;
      return result;
    },
  };
}

function mayBeBooting({ ports }: Operation, check: LivenessCheck, history: History): boolean {
  return history.responded === undefined && ports.clock.now() < history.startedAt + check.bootTimeout;
}

async function attempt(guest: Guest, check: LivenessCheck, history: History): Promise<Attempt> {
  const found = await reachGuest(guest.operation, check, guest.call);
  if (found.kind !== 'responded') return found;
  if (history.responded?.check !== check.text || history.misses > 0) {
    const route = check.kind === 'agent' ? undefined : await routeTo(guest.operation, check.host);
    history.responded = { check: check.text, route };
  }
  history.misses = 0;
  history.silence = undefined;
  return found;
}

/** Returns undefined if there is nothing to report. */
async function monitorLiveness(
  guest: Guest,
  check: LivenessCheck,
  history: History,
): Promise<MonitorResult | undefined> {
  const found = await attempt(guest, check, history);
  if (found.kind === 'responded') return undefined;
  if (await mayBeFrozen(guest.operation)) {
    history.silence = undefined;
    return undefined;
  }
  history.misses += 1;
  if (mayBeBooting(guest.operation, check, history)) return undefined;
  const failing = `liveness check ${check.text} fails (${found.why})`;
  // A single miss is not reported, because it may be a lost packet.
  const warning = (consequence: string): MonitorResult | undefined =>
    history.misses > 1
      ? { status: 'degraded', reason: `${failing}; ${consequence}`, silent: true }
      : undefined;
  const doubt = whyNotCounted(found, check, history) ?? (await countSilence(guest, check, history));
  if (doubt !== undefined) {
    history.silence = undefined;
    return warning(`Picket does not restart the guest because ${doubt}`);
  }
  const limit = `${durationText(check.timeout)} without a response or disk I/O`;
  history.isHung = (history.silence?.duration ?? 0) >= check.timeout;
  return history.isHung
    ? { status: 'failed', reason: `the guest is hung: ${failing} after ${limit}` }
    : warning(`Picket restarts the guest after ${limit}`);
}

function whyNotCounted(found: Attempt, check: LivenessCheck, history: History): string | undefined {
  if (found.kind === 'inconclusive') return 'this host cannot perform the check';
  if (check.timeout === 0) return 'alive_timeout is 0';
  return history.responded?.check === check.text ? undefined : 'it has not responded on this node yet';
}

/** Updates `history.silence`, or returns the reason why the silence may not be the guest's fault. */
async function countSilence(
  guest: Guest,
  check: LivenessCheck,
  history: History,
): Promise<string | undefined> {
  const { operation, name } = guest;
  const { silence } = history;
  const at = operation.ports.clock.now();
  const duration = silence === undefined ? 0 : silence.duration + Math.min(at - silence.at, LONGEST_GAP_MS);
  const job = await busyWith(guest);
  // A backup job lasts for hours, and does not pause the guest.
  if (job !== undefined && job !== 'Backup') return `libvirt is busy with it (${job})`;
  const live = await guest.call(['dumpxml', name]);
  const domain = live.kind === 'done' ? readTree(live.stdout) : undefined;
  if (domain === undefined) return 'libvirt does not return its definition';
  const fault =
    (check.kind === 'agent'
      ? undefined
      : await networkFault(operation, check.host, history.responded?.route, domain)) ??
    (duration < check.timeout ? undefined : await storageFault(operation, domain));
  if (fault !== undefined) return fault;
  // These queries come last, because a stall may have ended, or a pause begun, during the others.
  const requests = await diskRequests(guest);
  if (requests === undefined) return 'libvirt does not report its disk I/O';
  if (!isRunning(await guest.observe())) return 'its state has changed';
  history.silence = { duration: requests === silence?.requests ? duration : 0, at, requests };
  return undefined;
}

/** The number of completed reads and writes on all disks. */
async function diskRequests(guest: Guest): Promise<number | undefined> {
  const answer = await guest.call(['domblkstat', guest.name]);
  const counters = answer.kind === 'done' ? [...answer.stdout.matchAll(/\b(?:rd|wr)_req (\d+)/g)] : [];
  return counters.length === 0 ? undefined : counters.reduce((sum, [, count]) => sum + Number(count), 0);
}
