/** `picket backup-helper --worker`: saves guests, and verifies and removes old backups for `picket guest backup`, on standard input and output. */
import { type CaptureDeps, captureGuest, previewBackup } from '#src/admin/backup/capture/capture.ts';
import { refuseSystemDisk } from '#src/admin/backup/directory/target.ts';
import { connectTo } from '#src/admin/backup/helper-login.ts';
import { openStore } from '#src/admin/backup/open.ts';
import { RESTIC_PREFIX } from '#src/admin/backup/restic/location.ts';
import { applyRetention } from '#src/admin/backup/retention/apply.ts';
import { parsePolicy } from '#src/admin/backup/retention/policy.ts';
import { createActivityCheck, keepProbing, query, touchDurably } from '#src/admin/backup/run/activity.ts';
import { cacheFileOf, requireMounted, scheduledStore } from '#src/admin/backup/run/own-schedule.ts';
import {
  TICK_MS,
  type WorkerCalls,
  type WorkerMessage,
  type WorkerRequest,
  type WorkerSettings,
} from '#src/admin/backup/run/protocol.ts';
import { CLOSE_MS } from '#src/admin/backup/run/worker.ts';
import { localPath } from '#src/admin/backup/settings.ts';
import type { BackupStore } from '#src/admin/backup/store.ts';
import { reportDamage } from '#src/admin/backup/verification/damage.ts';
import { saveVerified } from '#src/admin/backup/verification/replacement.ts';
import { verifyInTurn } from '#src/admin/backup/verification/rotation.ts';
import { createVerifier, type Verifier } from '#src/admin/backup/verification/verifier.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import type { ControlClient } from '#src/api/client.ts';
import { retryTemporary } from '#src/api/client-error.ts';
import { errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { errorCode } from '#src/host/host-error.ts';
import { sendReply, serveRequests } from '#src/host/remote/json-lines.ts';
import { CliError } from '../shared/run.ts';

const SILENCE_MS: Millis = 60_000;

const send = sendReply<WorkerMessage>;
const showActivity = (): void => send({ type: 'active' });
const report = (text: string): void => send({ type: 'line', text });

export async function serveWorker(client: ControlClient): Promise<number> {
  const clock = createClock();
  const ended = new AbortController();
  const end = (): void => ended.abort(new CliError('the backup was interrupted'));
  const calls = createCalls(client, ended.signal);
  let current = Promise.resolve();
  serveRequests<WorkerRequest>(SILENCE_MS, ({ call, argument }) => {
    current = calls[call](argument as never).then(
      (value) => send({ type: 'result', value }),
      (error: unknown) => send({ type: 'failed', code: errorCode(error), text: errorMessage(error) }),
    );
  }).signal.addEventListener('abort', end);
  const isActive = createActivityCheck(process.pid);
  for (; !ended.signal.aborted; await pause(clock, TICK_MS, ended.signal)) if (isActive()) showActivity();
  // An ordinary exit would wait for the threads that a hung target blocks.
  await current.finally(clock.after(CLOSE_MS, () => process.kill(process.pid, 'SIGKILL')));
  return 0;
}

function createCalls(client: ControlClient, interrupted: AbortSignal): WorkerCalls {
  const clock = createClock();
  let settings: WorkerSettings;
  let store: BackupStore;
  let verifier: Verifier;
  const shown = new Set<string>();

  const readStatus = () => retryTemporary(clock, () => client.status(), interrupted);
  const check = (): Promise<void> => requireIntendedDisk().then(store.check);

  /** A restic repository needs no such check, because an empty mount point contains none. */
  async function requireIntendedDisk(): Promise<void> {
    await requireMounted(store.location, process.env);
    if (!store.location.startsWith(RESTIC_PREFIX)) await refuseSystemDisk(store.location);
  }

  async function reportFailures(): Promise<void> {
    const { failures } = verifier;
    for (const [source, text] of failures)
      if (!shown.has(source)) send({ type: 'verification', text, isDamage: true });
    for (const source of failures.keys()) shown.add(source);
    if (settings.dryRun || interrupted.aborted) return;
    await retryTemporary(clock, () => reportDamage(client, store, { failures }, report), interrupted).catch(
      (error: unknown) => report(`picket status may not show damaged backups: ${errorMessage(error)}`),
    );
  }

  /** The damage is reported even if `work` fails afterward. */
  async function verifying<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } finally {
      await reportFailures();
    }
  }

  return {
    async open(given) {
      const found = given.to === undefined ? await scheduledStore(process.env) : openStore(given.to);
      if (found?.location !== given.location) return false;
      [settings, store] = [given, found];
      const { period } = given;
      const journal =
        period === undefined ? undefined : { file: cacheFileOf('results', store.location), period };
      const onRead = (text: string): void => send({ type: 'verification', text, isDamage: false });
      verifier = createVerifier(store, interrupted, onRead, journal);
      return true;
    },
    check,
    async save({ guest, from }) {
      let movedTo: string | undefined;
      let avoidedLink: string | undefined;
      let percent = 0;
      const deps: CaptureDeps = {
        ...settings,
        client,
        clock,
        report,
        interrupted,
        async readConfig() {
          // The wait for a migration polls this, and is not a stall.
          showActivity();
          const { text } = await client.config.show();
          const config = good(text);
          if (from !== undefined) avoidedLink = config.replicationLink;
          return { text, config };
        },
        async connect(node, status) {
          if (from?.includes(node.name) !== false) return connectTo(node, status, guest, avoidedLink);
          movedTo = node.name;
          throw new CliError(`the guest is on ${movedTo}`);
        },
      };
      function progress(fraction: number): void {
        if (Math.floor(100 * fraction) !== percent) send({ type: 'progress', fraction });
        percent = Math.floor(100 * fraction);
      }
      try {
        if (settings.dryRun) return await check().then(() => previewBackup(deps, guest));
        await requireIntendedDisk();
        const status = await readStatus().catch(() => undefined);
        return await saveVerified(store, verifier, status, guest, () =>
          captureGuest(deps, guest, store, progress),
        );
      } catch (error) {
        if (movedTo !== undefined) return { movedTo };
        // The last good backup probably shares the damage of its replacement.
        if (verifier.failures.size > 0) await reportFailures();
        throw error;
      }
    },
    async verify(budget) {
      const positionFile = cacheFileOf('position', store.location);
      const status = await readStatus();
      await verifying(verifyInTurn(store, verifier, { status, clock, budget, positionFile }));
    },
    async prune(saved) {
      const { keep, dryRun } = settings;
      const policy = parsePolicy(keep);
      if (policy === undefined) return [];
      const status = await readStatus();
      const over = new AbortController();
      const path = localPath(store.location);
      if (path !== undefined && !dryRun)
        void keepProbing(clock, () => touchDurably(clock, path), showActivity, over.signal);
      const run = { status, dryRun, warn: report, signal: interrupted, verifier };
      return verifying(applyRetention(store, policy, saved, run)).finally(() => over.abort());
    },
    watch: () => keepProbing(clock, () => query(localPath(store.location) ?? '/'), showActivity, interrupted),
  };
}
