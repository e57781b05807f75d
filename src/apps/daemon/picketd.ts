/** picketd: reads its command line, runs the daemon in the foreground, and answers signals. */

import { flushCompileCache } from 'node:module';
import { harmless } from '#src/config/harmless.ts';
import { HostError } from '#src/host/ports.ts';
import { createHost } from '#src/host/real-host.ts';
import { LaterFormatError } from '#src/wire/stored.ts';
import { VERSION } from '#src/wire/version.ts';
import { type DaemonOptions, readOptions, USAGE } from './options.ts';
import { type Daemon, runDaemon } from './run.ts';
import { SettingsError } from './settings.ts';
import { unitJob } from './unit-job.ts';

/** EX_CONFIG of sysexits(3): systemd does not try again until the operator has changed something. */
const EXIT_CONFIG = 78;
/** EX_SOFTWARE. */
const EXIT_SOFTWARE = 70;
/** Variable with the reason why the process before this one did not reboot the host. */
const NOT_REBOOTED = 'PICKET_NOT_REBOOTED';
/** Variable that is set when the process before this one was told to end, and had begun to start again. */
const TERMINATED = 'PICKET_TERMINATED';
const CUT_SHORT =
  'ended during its start (see TimeoutStartSec): what runs here goes on, the next daemon takes it over';

function fail(lines: readonly string[], code: number): never {
  for (const line of lines) process.stderr.write(harmless(`picketd: ${line}\n`));
  process.exit(code);
}

function options(): DaemonOptions {
  try {
    const read = readOptions(process.argv.slice(2), process.env);
    if (typeof read !== 'string') return read;
    process.stdout.write(read === 'help' ? USAGE : `${VERSION}\n`);
    process.exit(0);
  } catch (error) {
    return fail([(error as Error).message, 'see picketd --help'], 2);
  }
}

const chosen = options();
const host = createHost({
  logLevel: chosen.logLevel,
  runFolder: chosen.run,
  ...(chosen.bootIdFile === undefined ? {} : { bootIdFile: chosen.bootIdFile }),
  ...(chosen.watchdog === undefined ? {} : { watchdog: chosen.watchdog }),
});
let daemon: Daemon | undefined;
/** Set while the daemon restarts, reboots the host, or leaves. */
let busy = false;
/** Whether SIGTERM came, which systemd sends once: whatever is in progress, this daemon is to end. */
let terminated = process.env[TERMINATED] !== undefined;
delete process.env[TERMINATED];
/** Whether SIGHUP came before there was anything to reload. */
let reloadLater = false;

/** SIGTERM: systemd ends this daemon to start it again, or for good. */
async function terminate(): Promise<void> {
  const early = daemon === undefined && !terminated;
  terminated = true;
  if (busy) return;
  if (early) {
    busy = true;
    const job = await unitJob(host.commands, process.env);
    // The start took longer than TimeoutStartSec, e.g. because libvirt hangs: no reason to empty this node.
    if (job !== undefined && job !== 'stop' && job !== 'restart') fail([CUT_SHORT], 1);
    busy = false;
  }
  // Services that were started before this daemon must be taken over before they can move away: the end of the start
  // calls again.
  if (daemon === undefined) return;
  busy = true;
  if ((await unitJob(host.commands, process.env)) === 'restart') {
    host.notify.stopping();
    await daemon.restart();
  } else await daemon.leave();
  process.exit(0);
}

/** `picket restart-daemon`: the same process runs the program again, so nothing else has to start it. */
async function restart(): Promise<void> {
  // A daemon that is to leave and can't yet may restart: the next one is told.
  if (daemon === undefined || (busy && !terminated)) return;
  busy = true;
  await daemon.restart();
  await startAgain();
}

/** `picket reboot`. If the host stays up, the daemon starts again, brings the node back, and tells the others why. */
async function reboot(): Promise<void> {
  if (daemon === undefined || busy) return;
  busy = true;
  const outcome = await daemon.reboot();
  if (outcome.kind === 'reboots') process.exit(0);
  if (outcome.kind === 'failed') await startAgain({ [NOT_REBOOTED]: outcome.why });
  busy = false;
  if (terminated) await terminate();
}

/** Runs the program again in place of this process. */
async function startAgain(more: Readonly<Record<string, string>> = {}): Promise<never> {
  const { execPath, execArgv, argv, env } = process;
  const told = terminated ? { [TERMINATED]: '1' } : {};
  process.execve?.(execPath, [execPath, ...execArgv, ...argv.slice(1)], { ...env, ...more, ...told });
  process.exit(EXIT_SOFTWARE); // whoever watches over this process starts it again
}

/** An error of Picket itself: the state on disk is sound, so systemd may start it again; the peers wait for that. */
function crash(error: unknown): never {
  host.log.error(
    { error, stack: error instanceof Error ? error.stack : undefined },
    'picketd met an error of its own',
  );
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

// Store what Node.js has compiled for the next start (see bin/picketd). Now, since a host that loses its power ends no
// process; and before this node is a member, since nothing else is done meanwhile.
flushCompileCache();

try {
  const notRebooted = process.env[NOT_REBOOTED];
  delete process.env[NOT_REBOOTED];
  daemon = await runDaemon(chosen, host, { restart: () => void restart(), reboot: () => void reboot() });
  if (notRebooted !== undefined) daemon.notRebooted(notRebooted);
  if (terminated) await terminate();
  else if (reloadLater) await daemon.reload();
} catch (error) {
  if (error instanceof SettingsError || error instanceof LaterFormatError) fail(error.lines, EXIT_CONFIG);
  if (error instanceof HostError) fail([error.message], 1);
  throw error;
}
