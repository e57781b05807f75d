/** picketd: parses the command line, runs the daemon in the foreground, and handles signals. */
import { flushCompileCache } from 'node:module';
import { HostError } from '#src/base/ports.ts';
import { escapeControls } from '#src/base/safe-text.ts';
import { flushLogs } from '#src/host/log-sink.ts';
import { createHost } from '#src/host/real-host.ts';
import { inExclusiveTurn } from '#src/host/spawn-turns.ts';
import { LaterFormatError } from '#src/wire/stored.ts';
import { recordCrash } from './crashes.ts';
import { lockCode } from './lock-code.ts';
import { type DaemonOptions, readOptions, USAGE } from './options.ts';
import { excludePacemaker } from './pacemaker-guard.ts';
import { type Daemon, runDaemon } from './run.ts';
import { SettingsError } from './settings.ts';
import { createSpawner } from './spawner.ts';
import { unitJob } from './unit-job.ts';

/** EX_CONFIG from sysexits(3). systemd does not restart the daemon, because an operator must fix the problem. */
const EXIT_CONFIG = 78;
/** EX_SOFTWARE. */
const EXIT_SOFTWARE = 70;
/** Passes the reason for a failed reboot to the re-executed process. */
const NOT_REBOOTED = 'PICKET_NOT_REBOOTED';
/** Informs the re-executed process that SIGTERM arrived during the restart. */
const TERMINATED = 'PICKET_TERMINATED';
const CUT_SHORT =
  'terminated during startup (see TimeoutStartSec). The services on this node keep running, and the next daemon will adopt them';

function fail(lines: readonly string[], code: number): never {
  flushLogs();
  for (const line of lines) process.stderr.write(escapeControls(`picketd: ${line}\n`));
  process.exit(code);
}

async function options(): Promise<DaemonOptions> {
  try {
    const read = readOptions(process.argv.slice(2), process.env);
    if (typeof read !== 'string') return read;
    if (read === 'help') process.stdout.write(USAGE);
    else {
      const { versionLine } = await import('#src/apps/cli/version.ts');
      process.stdout.write(`${await versionLine()}\n`);
    }
    process.exit(0);
  } catch (error) {
    return fail([(error as Error).message, 'see picketd --help'], 2);
  }
}

const chosen = await options();
const isLocked = lockCode();
const host = createHost({
  logLevel: chosen.logLevel,
  runDirectory: chosen.run,
  spawn: createSpawner(),
  ...(chosen.bootIdFile === undefined ? {} : { bootIdFile: chosen.bootIdFile }),
  ...(chosen.watchdog === undefined ? {} : { watchdog: chosen.watchdog }),
});
host.network.start();
if (!isLocked) host.log.info({}, 'cannot lock the code in memory; this requires CAP_IPC_LOCK');
let daemon: Daemon | undefined;
/** Set while the daemon restarts, reboots the host, or leaves. */
let busy = false;
/** Whether SIGTERM was received. systemd sends it only once, so the daemon must exit after any current operation. */
let terminated = process.env[TERMINATED] !== undefined;
delete process.env[TERMINATED];
/** Whether SIGHUP was received before the daemon was ready to reload. */
let reloadLater = false;

/** Handles SIGTERM, which systemd sends both to stop and to restart the daemon. */
async function terminate(): Promise<void> {
  const early = daemon === undefined && !terminated;
  terminated = true;
  if (busy) return;
  if (early) {
    busy = true;
    const job = await unitJob(host.commands, process.env);
    // The start exceeded TimeoutStartSec, for example because libvirt hangs. That is no reason to drain this node.
    if (job !== undefined && job !== 'stop' && job !== 'restart') fail([CUT_SHORT], 1);
    busy = false;
  }
  // The daemon must adopt the running services before it can move them, so this function is called again once startup
  // has finished.
  if (daemon === undefined) return;
  busy = true;
  if ((await unitJob(host.commands, process.env)) === 'restart' && !(await daemon.mustLeave())) {
    host.notify.stopping();
    await daemon.restart();
  } else await daemon.leave();
  process.exit(0);
}

/** `picket restart-daemon`. The process re-executes itself, so no supervisor is required. */
async function restart(): Promise<void> {
  // A daemon that is still waiting to leave the cluster may restart, because the new process inherits the SIGTERM.
  if (daemon === undefined || (busy && !terminated)) return;
  busy = true;
  await daemon.restart();
  await startAgain();
}

/** `picket reboot`. If the reboot fails, the daemon restarts, rejoins, and reports the reason to the other nodes. */
async function reboot(byWatchdog: boolean): Promise<void> {
  if (daemon === undefined || busy) return;
  busy = true;
  const outcome = await daemon.reboot(byWatchdog);
  if (outcome.kind === 'reboots') process.exit(0);
  if (outcome.kind === 'failed') await startAgain({ [NOT_REBOOTED]: outcome.why });
  busy = false;
  if (terminated) await terminate();
}

/** `picket shutdown`. Exit code 0 keeps systemd from restarting the daemon. */
async function shutDown(starting: Promise<Daemon>, poweroff: boolean): Promise<void> {
  busy = true;
  await (await starting).shutDown(poweroff);
  process.exit(0);
}

/** Re-executes the program in this process. */
function startAgain(more: Readonly<Record<string, string>> = {}): Promise<never> {
  // The OOM score is raised during a fork, and the new program would inherit it.
  return inExclusiveTurn(() => {
    const { execPath, execArgv, argv, env } = process;
    const pending = terminated ? { [TERMINATED]: '1' } : {};
    flushLogs();
    process.execve?.(execPath, [execPath, ...execArgv, ...argv.slice(1)], { ...env, ...more, ...pending });
    process.exit(EXIT_SOFTWARE); // The supervisor restarts the process.
  });
}

/** Handles an internal error. The state on disk is consistent, so systemd can restart picketd while the peers wait. */
function crash(error: unknown): never {
  host.log.error(
    { error, stack: error instanceof Error ? error.stack : undefined },
    'picketd encountered an internal error',
  );
  recordCrash(chosen.run);
  process.exit(EXIT_SOFTWARE);
}

process.on('uncaughtException', crash);
process.on('unhandledRejection', crash);
process.on('SIGTERM', () => void terminate());
process.on('SIGINT', () => void terminate());
process.on('SIGHUP', () => {
  if (daemon === undefined) reloadLater = true;
  else void daemon.reload();
});

// The compile cache (see bin/picketd) is saved now, because a power loss would prevent saving it on exit. Saving
// blocks the thread, so it must happen before this node becomes a member.
flushCompileCache();

try {
  await excludePacemaker(host, chosen);
  const notRebooted = process.env[NOT_REBOOTED];
  delete process.env[NOT_REBOOTED];
  const starting: Promise<Daemon> = runDaemon(chosen, host, {
    restart: () => void restart(),
    reboot: (byWatchdog) => void reboot(byWatchdog),
    exit: (poweroff) => void shutDown(starting, poweroff),
  });
  daemon = await starting;
  if (notRebooted !== undefined) daemon.notRebooted(notRebooted);
  if (terminated) await terminate();
  else if (reloadLater) await daemon.reload();
} catch (error) {
  if (error instanceof SettingsError || error instanceof LaterFormatError) fail(error.lines, EXIT_CONFIG);
  if (error instanceof HostError) fail([error.message], 1);
  throw error;
}
