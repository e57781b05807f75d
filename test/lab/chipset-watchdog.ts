/** The watchdog of a lab host's chipset, which is independent of the BMC and its timer. */
import { createWatchdogTimer, drive, followDevice } from './small-bmc/watchdog.ts';

interface Board {
  chipsetWatchdog(node: string): string;
  alive(node: string): Promise<boolean>;
  reset(node: string): Promise<unknown>;
}

/** Resets a running node that has not written to its file for the timeout. The returned function removes the watchdog. */
export function addChipsetWatchdog(
  lab: Board,
  node: string,
  timeoutMs: number,
  softwareReset: boolean,
): () => void {
  const expire = async (): Promise<void> => {
    if (await lab.alive(node)) await lab.reset(node);
  };
  const timer = createWatchdogTimer(() => void expire());
  const unfollow = followDevice(lab.chipsetWatchdog(node), (what) => drive(timer, timeoutMs, what));
  // With a plain file as its watchdog, a host writes to this file instead of sysrq-trigger.
  const unfollowReset = followDevice(`${lab.chipsetWatchdog(node)}.reset`, () => {
    if (softwareReset) void expire();
  });
  return () => {
    unfollowReset();
    unfollow();
    timer.stop();
  };
}
