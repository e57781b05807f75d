/**
 * Tracks fence devices that have failed since they last reported "on". A BMC that has just restarted can report "off"
 * for a running host and discard power commands, so its "off" is trusted only once it has been stable for some time.
 */
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentAction, AgentAnswer } from '#src/fencing/drivers/driver.ts';
import type { Clock, Millis } from '#src/host/ports.ts';

/** How long a device must keep reporting "off" after an outage. */
export const STABLE_FOR: Millis = 30_000;
/**
 * A failure this soon after an accepted power-off is attributed to the power-off and is not an outage, because a BMC
 * may share the host's network port.
 */
const CAUSED_WITHIN: Millis = 60_000;
/**
 * An agent that fails a power-off command this quickly has probably reached its device, so the failure is not recorded
 * as an outage. The next status reading shows whether the device is reachable.
 */
const PROMPT: Millis = 2_000;

/**
 * Whether an "off" from the device is accepted. It is accepted if the device is `trusted`. After an outage, the device
 * is `failed` until it reports "off", and then `settling` until it has done so for STABLE_FOR.
 */
export type Trust = 'trusted' | 'failed' | 'settling';

export interface Outages {
  /** Records the result of a call. */
  record(action: AgentAction, answer: AgentAnswer): void;
  trust(): Trust;
}

/** Outages per daemon. The key is the daemon's clock, because the simulator runs many daemons in one process. */
const daemons = new WeakMap<Clock, Map<string, Outages>>();

export function outagesOf(clock: Clock, { agent, attributes }: FenceDevice, node: string): Outages {
  const devices = daemons.get(clock) ?? new Map<string, Outages>();
  const key = JSON.stringify([node, agent, attributes]);
  const outages = devices.get(key) ?? createOutages(clock);
  daemons.set(clock, devices.set(key, outages));
  return outages;
}

function createOutages(clock: Clock): Outages {
  let hasFailed = false;
  /** Times of the first and the last reading in the current unbroken series of "off". */
  let off: { readonly first: Millis; readonly last: Millis } | undefined;
  /** When the device, while still trusted, accepted a power-off command. Reset once the device reports "off". */
  let acceptedAt: Millis = -Infinity;
  const isTrusted = (): boolean => !hasFailed || (off !== undefined && off.last - off.first >= STABLE_FOR);

  return {
    trust: () => (isTrusted() ? 'trusted' : off === undefined ? 'failed' : 'settling'),
    record(action, answer) {
      const now = clock.now();
      if (answer.kind === 'failed') {
        if (['cancelled', 'missing', 'postponed'].includes(answer.failure)) return;
        if (action === 'off' && answer.failure === 'refused' && answer.ms < PROMPT) return;
        hasFailed ||= now - acceptedAt >= CAUSED_WITHIN;
        off = undefined;
        return;
      }
      if (answer.kind === 'power') {
        hasFailed &&= !answer.on;
        off = answer.on ? undefined : { first: off?.first ?? now, last: now - answer.ms };
        if (!answer.on) acceptedAt = -Infinity;
      } else if (action === 'off' && isTrusted()) acceptedAt = now;
      else if (action === 'on') [off, acceptedAt] = [undefined, -Infinity];
    },
  };
}
