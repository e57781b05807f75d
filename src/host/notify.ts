/** The real Notify (sd_notify(3)). If a message cannot be sent immediately, systemd-notify waits in place of this process. */
import type { CommandOutcome, Commands, Log, Notify } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { unixDatagrams } from './native-sockets.ts';

export interface NotifyOptions {
  /** The daemon's own environment: NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID, PATH. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly pid: number;
  readonly commands: Commands;
  readonly log: Log;
  /**
   * Set to false if the program lacks CAP_SYS_ADMIN, which systemd-notify needs to send a message with the program's
   * PID. systemd-notify must then keep running until systemd has read the message, so that systemd can identify it.
   */
  readonly lendsPid?: boolean;
}

/** The tool can take seconds on an overloaded host. This timeout is well below WatchdogSec and TimeoutStartSec. */
const CALL_TIMEOUT_MS = 20_000;
/** Attempts for one-time messages. Watchdog messages are repeated anyway. */
const TRIES = 4;

/** Calls reach systemd in order. A failure is logged once, and systemd's own timeouts then apply. */
export function createNotify(options: NotifyOptions): Notify {
  const { env, pid, commands, log } = options;
  const socket = env['NOTIFY_SOCKET'];
  const enqueue = createQueue();
  // Without --no-block, the tool waits up to 5 s for systemd. With --pid, the message is attributed to the daemon.
  let flags = options.lendsPid === false ? [] : ['--no-block', `--pid=${pid}`];
  let sendNow: ReturnType<typeof unixDatagrams> | undefined;
  let beating = false;
  let complained = false;

  const call = (assignments: readonly string[]): Promise<CommandOutcome> =>
    commands.run({
      file: 'systemd-notify',
      args: [...flags, ...assignments],
      env: { NOTIFY_SOCKET: socket ?? '', PATH: env['PATH'] ?? USUAL_PATH },
      timeout: CALL_TIMEOUT_MS,
      childless: true,
    });
  const send = async (assignments: readonly string[], tries: number): Promise<void> => {
    if (socket === undefined || socket === '') return;
    sendNow ??= unixDatagrams(socket);
    if (sendNow(assignments.join('\n'))) return;
    let outcome = await call(assignments);
    if (outcome.kind === 'exited' && outcome.code !== 0 && outcome.stderr.includes('no-block')) {
      // Before systemd 246, the tool neither waits nor supports the option.
      flags = flags.filter((flag) => flag !== '--no-block');
      outcome = await call(assignments);
    }
    for (let left = tries - 1; left > 0 && outcome.kind === 'timed-out'; left -= 1) {
      outcome = await call(assignments);
    }
    if ((outcome.kind === 'exited' && outcome.code === 0) || complained) return;
    complained = true;
    log.warn({ outcome }, 'systemd-notify failed; systemd is not receiving notifications from this daemon');
  };
  const inOrder = (...assignments: readonly string[]): void => {
    void enqueue(() => send(assignments, TRIES));
  };

  return {
    ready: () => inOrder('READY=1'),
    status: (text) => inOrder(`STATUS=${text.replaceAll(/\s+/g, ' ')}`),
    watchdog: () => {
      // This message bypasses the queue and is skipped while one is pending, because the next one follows soon.
      if (beating) return;
      beating = true;
      void send(['WATCHDOG=1'], 1).finally(() => {
        beating = false;
      });
    },
    stopping: () => inOrder('STOPPING=1'),
    extendTimeout: (duration) => inOrder(`EXTEND_TIMEOUT_USEC=${Math.round(duration * 1000)}`),
    // Type=notify-reload requires the timestamp, and Type=notify ignores it.
    reloading: () => inOrder('RELOADING=1', `MONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`),
    watchdogInterval: watchdogInterval(env, pid),
  };
}

/** Returns a third of systemd's watchdog timeout. sd_watchdog_enabled(3) recommends half. */
function watchdogInterval(env: NotifyOptions['env'], pid: number): number | undefined {
  const micros = Number(env['WATCHDOG_USEC']);
  const forPid = env['WATCHDOG_PID'];
  if (!(micros > 0) || (forPid !== undefined && Number(forPid) !== pid)) return undefined;
  return micros / 1000 / 3;
}
