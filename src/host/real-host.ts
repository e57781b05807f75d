/** Creates all ports of the real host for the daemon. */
import type { Host } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import { createHttps } from '#src/host/https.ts';
import { createKernel, type KernelOptions } from '#src/host/kernel.ts';
import { createLocalBmc } from '#src/host/local-bmc.ts';
import { createLockManager } from '#src/host/lock-manager.ts';
import { createLog, type LogLevel, logForm } from '#src/host/log.ts';
import { memoryFiles } from '#src/host/memory-files.ts';
import { createHostNetwork } from '#src/host/network.ts';
import { createNotify } from '#src/host/notify.ts';
import { probedFiles } from '#src/host/probed-files.ts';
import { createProbes } from '#src/host/probes.ts';
import { createRandom } from '#src/host/random.ts';
import { createSessions } from '#src/host/sessions.ts';
import type { Spawn } from '#src/host/spawn.ts';
import { createKeeper } from '#src/host/watchdog/keeper-process.ts';
import { createResetTimer } from '#src/host/watchdog/reset-timer.ts';
import { createWatchdogs } from '#src/host/watchdog/watchdog.ts';

export interface HostOptions extends KernelOptions {
  readonly logLevel: LogLevel;
  readonly spawn: Spawn;
  /** The runtime directory, which is emptied at boot. */
  readonly runDirectory?: string;
  /** Overrides the configured watchdog device. */
  readonly watchdog?: string;
  /** See NotifyOptions. */
  readonly lendsPid?: boolean;
}

/** Does not start or bind anything, and never throws. */
export function createHost(options: HostOptions): Host {
  const log = createLog({ level: options.logLevel, ...logForm(process.env) });
  const commands = createCommands(options.spawn);
  const files = probedFiles(createFiles(), commands);
  const clock = createClock();
  const { runDirectory } = options;
  const resident = runDirectory === undefined ? undefined : { commands, clock, runDirectory };
  return {
    clock,
    random: createRandom(),
    datagrams: createDatagrams(),
    sessions: createSessions(),
    probes: createProbes(),
    commands,
    files: runDirectory === undefined ? files : memoryFiles(files, runDirectory),
    log,
    kernel: createKernel(options),
    network: createHostNetwork({ clock, commands, files, log }),
    https: createHttps(files),
    lockManager: createLockManager(commands),
    watchdogs: {
      ...createWatchdogs(commands, options.watchdog, resident),
      keeper: resident && createKeeper(resident),
      resetTimer:
        resident && createResetTimer({ ...resident, sysrq: '/proc/sysrq-trigger', device: options.watchdog }),
    },
    localBmc: createLocalBmc(commands),
    notify: createNotify({
      env: process.env,
      pid: process.pid,
      commands,
      log,
      lendsPid: options.lendsPid ?? true,
    }),
  };
}
