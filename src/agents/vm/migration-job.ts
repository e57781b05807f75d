/** Runs `virsh migrate`. Reports progress, switches to post-copy, and aborts a job that is canceled, late or stalled. */
import { durationText } from '#src/base/elapsed-time.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import type { MigrationProgress } from '#src/config/agent.ts';
import { type Answer, callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import type { BandwidthShare, ShareBandwidth } from './bandwidth.ts';
import { completeCancellation, mayCompress, OVERSHOOT_MIB } from './compression.ts';
import { endMigration, isInPostCopy, type MigrationEnd, uncancelled } from './end-migration.ts';
import { type StreamWatch, watchStream } from './frozen-guest.ts';
import type { Guest } from './guest.ts';
import { jobText, percentOf } from './job-info.ts';
import { migrateArguments, type Route } from './migrate-command.ts';
import { createStallDetector, type Stall } from './migration-stall.ts';
import type { MigrationSettings } from './settings.ts';

/** Time reserved at the end of the operation for canceling the migration. */
export const ABORT_MS: Millis = 60_000;
/** A deadline that is further away than this is only the operation's last resort, and is not reported. */
const DISTANT_MS: Millis = 86_400_000;
/** How long to retry a cancellation that libvirt refuses. */
const CANCEL_MS: Millis = 10 * 60_000;
const REPORT_MS: Millis = 2_000;
/** The shares of the bandwidth follow the progress, so the link is partly idle or overloaded for about this long. */
const POLL_MS: Millis = 500;
/** If no memory has been sent after this time, the target is checked for reachability. */
const QUIET_MS: Millis = 10_000;
/** The check of the target needs a new login while that host starts QEMU, and a timeout cancels the migration. */
const BUSY_TARGET_MS: Millis = 25_000;
/** Time for virsh to exit after its job has ended. */
const EXIT_WAIT_MS: Millis = 2_000;
/** Time for the switch to post-copy, which includes starting QEMU on the target. */
const SWITCH_MS: Millis = 30_000;
const SWITCH_RETRY_MS: Millis = 200;
/** The default limit with a driver that reports no progress, and so hides a stall. */
const UNOBSERVED_MS: Millis = 11 * 60_000;
const LACKS_ZSTD = /'migrate-set-parameters': .*'zstd'/;
const CANCELED = 'the migration was canceled';
const NOT_STARTED: Answer = { kind: 'silent', message: CANCELED, missing: false, late: false };

export interface JobEnd {
  readonly answer: Answer;
  /** Why Picket aborted the migration; undefined if it did not. */
  readonly ended?: string;
  /** Why the migration may still be in progress, although Picket no longer waits for it. */
  readonly goesOn?: string | undefined;
  /** Whether any memory was sent to the target. */
  readonly hasSent: boolean;
  /** The memory stream stalled after it was connected, possibly before libvirt reported any progress. */
  readonly hasStalled?: boolean | undefined;
  /** The migration was canceled because it reached its time limit or does not converge. */
  readonly tooSlow?: boolean;
}

export interface JobContext {
  readonly progress: (progress: MigrationProgress) => void;
  readonly shareBandwidth: ShareBandwidth;
}

/** With `settings.postcopy`, switches to post-copy as early as possible. */
export async function runMigration(
  guest: Guest,
  route: Route,
  settings: MigrationSettings,
  { progress, shareBandwidth }: JobContext,
): Promise<JobEnd> {
  // In post-copy, the guest waits for each missing page, so only an explicit limit applies.
  const isShared =
    settings.bandwidthMiB === undefined && !settings.postcopy && !('migrate_bandwidth' in guest.driver.lacks);
  using share = isShared ? await shareBandwidth(guest.operation.ports, route.data ?? route.uri) : undefined;
  if (!settings.tunnelled && (await mayCompress(guest, route.uri, share?.budget))) {
    const end = await runJob(guest, route, { ...settings, compressed: true }, progress, share);
    // A QEMU that was built without zstd refuses the parameter before the transfer begins.
    if (end.answer.kind !== 'refused' || end.hasSent || !LACKS_ZSTD.test(end.answer.stderr)) return end;
  }
  return await runJob(guest, route, settings, progress, share);
}

async function runJob(
  guest: Guest,
  route: Route,
  settings: MigrationSettings,
  progress: JobContext['progress'],
  share: BandwidthShare | undefined,
): Promise<JobEnd> {
  const { cancel, ports } = guest.operation;
  if (cancel.aborted) return { answer: NOT_STARTED, ended: CANCELED, hasSent: false };
  const { clock } = ports;
  const begun = clock.now();
  const limit = Math.min(
    settings.postcopy ? SWITCH_MS : (settings.timeout ?? Infinity),
    Math.max(guest.left() - ABORT_MS, guest.left() / 2),
  );
  const hasDeadline = guest.driver.cancels && (settings.timeout !== undefined || limit < DISTANT_MS);
  const until = Math.round(clock.wall() + limit);
  const reserve = settings.compressed === true ? OVERSHOOT_MIB : 0;
  let bandwidthMiB = settings.bandwidthMiB ?? share?.limit(reserve);
  const steady = await uncancelled(guest);
  const giveUp = new AbortController();
  const over = new AbortController();
  const args = migrateArguments(guest.name, route, { ...settings, bandwidthMiB });
  const longest = guest.driver.cancels || settings.timeout !== undefined ? Infinity : UNOBSERVED_MS;
  const job = callVirsh(steady.operation, guest.uri, args, Math.min(guest.left(), longest), giveUp.signal);
  void job.then(() => over.abort());
  const watch = watchJob(steady, route, over.signal, share);
  const isDirect = guest.driver.hasMonitor && !settings.postcopy && !settings.tunnelled;
  const stream: Partial<StreamWatch> = isDirect ? watchStream(steady, over.signal) : {};
  const checkNetwork = `Check the network and libvirt on both hosts (${route.data ?? route.uri})`;
  const sent = () => ({ hasSent: watch.hasSent, hasStalled: stream.hasStalled });
  /** The guest runs on the target, so the migration cannot be undone. */
  let switched = false;

  /** An explicit timeout replaces the detection of a stall. */
  const stall = (): Stall | undefined => (settings.timeout === undefined ? watch.stall() : undefined);

  function reasonToEnd(): string | undefined {
    // With such a driver, only the exit of virsh or the operation's deadline ends the wait.
    if (!guest.driver.cancels) return undefined;
    if (cancel.aborted) return CANCELED;
    if (switched) return undefined;
    if (watch.silence() !== undefined) return watch.silence();
    const stalled = stall();
    if (stalled?.kind === 'transfer') return `${stalled.message}. ${checkNetwork}`;
    if (stalled !== undefined) return `${stalled.message}. ${remedies(settings, bandwidthMiB)}`;
    if (clock.now() - begun < limit) return undefined;
    if (settings.postcopy) return `the migration did not switch to post-copy within ${durationText(limit)}`;
    return `the migration timed out after ${durationText(limit)} (${watch.progress.words}). Increase or remove the timeout. ${remedies(settings, bandwidthMiB)}`;
  }

  /** This runs alongside the main loop, because a slow call must not delay the handover. */
  async function followShare({ limit: current }: BandwidthShare): Promise<void> {
    for (; !over.signal.aborted; await pause(clock, POLL_MS, over.signal)) {
      const wanted = current(reserve);
      // libvirt replaces a limit that is set before the transfer has begun.
      if (wanted === bandwidthMiB || !watch.hasSent) continue;
      const request = ['migrate-setspeed', guest.name, '--bandwidth', String(wanted)];
      const answer = await callVirsh(steady.operation, guest.uri, request, QUERY_MS, over.signal);
      if (answer.kind === 'done') bandwidthMiB = wanted;
    }
  }

  if (share !== undefined) void followShare(share);
  while (!over.signal.aborted) {
    if (settings.postcopy && !switched && !cancel.aborted) switched = await switchOver(steady);
    const ended = over.signal.aborted ? undefined : reasonToEnd();
    if (ended !== undefined) {
      const tooSlow = !cancel.aborted && watch.silence() === undefined && stall()?.kind !== 'transfer';
      const left = (): Millis => Math.min(guest.left(), CANCEL_MS);
      const how: MigrationEnd = switched
        ? 'post-copy'
        : await endMigration(await uncancelled({ ...guest, left }));
      // An operator or another program may have switched the migration to post-copy.
      switched = how === 'post-copy';
      if (!switched || cancel.aborted) {
        if (how === 'none') await pause(clock, EXIT_WAIT_MS, over.signal);
        giveUp.abort();
        const end = { answer: await job, ended, goesOn: describeEnd(how), ...sent() };
        return { ...end, tooSlow: tooSlow && !cancel.aborted };
      }
    }
    // Post-copy cannot be canceled, but a stalled one must not keep its command waiting.
    if (switched && stall()?.kind === 'transfer') giveUp.abort();
    const { percent, words: message } = watch.progress;
    progress({
      percent,
      words: switched ? `running on the target, transferring memory: ${message}` : message,
      ...(hasDeadline && !switched && { until }),
    });
    // A cancellation that cannot take effect must not turn this into a busy loop.
    const wakes = guest.driver.cancels ? [over.signal, cancel] : [over.signal];
    await pause(clock, settings.postcopy && !switched ? SWITCH_RETRY_MS : REPORT_MS, AbortSignal.any(wakes));
  }
  const answer = await job;
  if (stream.hasAborted === true && answer.kind === 'refused')
    return {
      answer,
      ended: `the migration stalled and froze the guest, so it was aborted. ${checkNetwork}`,
      ...sent(),
    };
  const follows = switched && answer.kind === 'silent';
  return { answer, goesOn: follows ? describeEnd('post-copy') : undefined, ...sent() };
}

/** The settings that help a guest that changes its memory faster than it can be transferred. */
function remedies({ pause: isPaused, autoConverge, tunnelled }: MigrationSettings, limit?: number): string {
  const faster = limit ? `raise migrate_bandwidth (the limit was ${limit} MiB/s)` : 'use a faster link';
  if (isPaused) return `To shorten the migration, ${faster}`;
  const throttle = autoConverge ? '' : 'auto_converge="yes", ';
  const postcopy = tunnelled ? 'postcopy="yes" with tunnelled="no" (unencrypted)' : 'postcopy="yes"';
  return `To migrate a busy guest, set ${throttle}${postcopy} or migrate="pause" in its <vm>, or ${faster}`;
}

/**
 * Requests post-copy, and returns whether the guest's state confirms the switch. The reply proves nothing: after a
 * canceled migration, QEMU accepts a request that comes too early and then forgets it.
 */
async function switchOver(guest: Guest): Promise<boolean> {
  await guest.call(['migrate-postcopy', guest.name]);
  return isInPostCopy(await guest.observe());
}

function describeEnd(end: MigrationEnd): string | undefined {
  if (end === 'none') return undefined;
  if (end !== 'post-copy') return end.why;
  return 'the guest is running on the target, and its memory is still being transferred';
}

/** Whether the target's libvirt responds on the URI that the migration uses. */
export async function answers(
  guest: Guest,
  { uri }: Route,
  limit: Millis = QUERY_MS,
  cancel?: AbortSignal,
): Promise<boolean> {
  return (await callVirsh(guest.operation, uri, ['uri'], limit, cancel)).kind !== 'silent';
}

interface JobWatch {
  /** Progress as last reported by libvirt. */
  progress: MigrationProgress;
  hasSent: boolean;
  stall(): Stall | undefined;
  /** Why the target is considered lost, or undefined. A hung libvirt still accepts connections. */
  silence(): string | undefined;
}

function watchJob(guest: Guest, route: Route, over: AbortSignal, share?: BandwidthShare): JobWatch {
  const { clock } = guest.operation.ports;
  const detector = createStallDetector(clock.now());
  let silence: string | undefined;
  const watch: JobWatch = {
    progress: { percent: undefined, words: 'starting' },
    hasSent: false,
    stall: () => detector.stall(clock.now()),
    silence: () => (watch.hasSent ? undefined : silence),
  };

  async function pollProgress(): Promise<void> {
    for (let processed = 0; !over.aborted;) {
      await pause(clock, POLL_MS, over);
      const answer = await callVirsh(guest.operation, guest.uri, ['domjobinfo', guest.name], QUERY_MS, over);
      if (answer.kind !== 'done' || answer.job === undefined) continue;
      const info = answer.job;
      // libvirt cancels the migration itself when it loses its connection to the target.
      if (info.type === 'Failed') await completeCancellation(guest);
      if (info.processed > processed) share?.sent();
      processed = info.processed;
      watch.hasSent ||= processed > 0;
      detector.sample(info, clock.now());
      if (info.type !== 'None') watch.progress = { percent: percentOf(info), words: jobText(info) };
    }
  }

  async function checkTarget(): Promise<void> {
    while (!over.aborted && !watch.hasSent && silence === undefined) {
      await pause(clock, QUIET_MS, over);
      if (over.aborted || watch.hasSent) return;
      if (!(await answers(guest, route, BUSY_TARGET_MS, over)) && !over.aborted)
        silence = `libvirt on the target does not respond (${route.uri})`;
    }
  }

  void pollProgress();
  void checkTarget();
  return watch;
}
