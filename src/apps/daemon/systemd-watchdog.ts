/** Feeds systemd's watchdog (WatchdogSec), which keeps running while the daemon re-executes itself. */
import { afterPeriod, type Clock, type Millis, type Notify } from '#src/base/ports.ts';

/** Together with WatchdogSec, this equals TimeoutStartSec in picket.service, which limits every other start. */
const START_MS: Millis = 60_000;

/** Call the returned function when the start has finished. A start that hangs is not fed indefinitely. */
export function feedSystemdWatchdog(
  clock: Clock,
  notify: Pick<Notify, 'watchdog' | 'watchdogInterval'>,
): () => void {
  const { watchdogInterval } = notify;
  let end = clock.now() + START_MS;
  function feed(interval: Millis): void {
    if (clock.now() <= end) notify.watchdog();
    afterPeriod(clock, interval, () => feed(interval));
  }
  if (watchdogInterval !== undefined) feed(watchdogInterval);
  return () => {
    end = Number.POSITIVE_INFINITY;
  };
}
