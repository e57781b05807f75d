/** Confirms a failure that is often only brief, such as the loss of a link, before it causes a recovery. */
import { type Millis, pause } from '#src/base/ports.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';

const GRACE_MS: Millis = 5_000;
const POLL_MS: Millis = 500;

/** Repeats a periodic monitor's `check` while it fails, for 5 s or half of the monitor's timeout. */
export async function recheck(
  { periodic, ports: { clock }, timeout, cancel }: Operation,
  check: () => Promise<MonitorResult>,
): Promise<MonitorResult> {
  const end = clock.now() + Math.min(GRACE_MS, timeout / 2);
  for (;;) {
    const result = await check();
    if (result.status !== 'failed' || periodic !== true || cancel.aborted || clock.now() >= end)
      return result;
    await pause(clock, POLL_MS, cancel);
  }
}
