/**
 * Some watchdogs accept feeding, but never reset their host. A node with `<method name="self">` therefore also resets
 * itself in software, two timeouts after its permission to feed has ended. A working watchdog expires after one timeout,
 * and the other nodes wait for three (ledger/watchdog-terms.ts).
 *
 * The time depends only on the permission, so a device that hangs or fails does not cause this reset.
 */
import { latestReset } from '#src/cluster/ledger/watchdog-terms.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Millis, ResetTimer } from '#src/host/ports.ts';
import type { WatchdogState } from './watchdog-machine.ts';
import { type FeedingInput, judgeFeeding, leaseEnd } from './watchdog-policy.ts';

/** Returns undefined if the reset must not be postponed. */
export function softwareResetAt(
  { device, settings }: WatchdogState,
  input: FeedingInput,
): Millis | undefined {
  if (!judgeFeeding(input).feed) return undefined;
  const timeout = device === undefined ? settings.timeout : latestReset(device);
  return (settings.hasFeeder ? leaseEnd(input) : input.now) + 2 * timeout;
}

export function resetWarnings(timer: ResetTimer | undefined): readonly Condition[] {
  const cause = timer?.failure();
  return cause === undefined ? [] : [condition('watchdog.no-software-reset', { cause })];
}
