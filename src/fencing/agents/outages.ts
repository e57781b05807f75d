/**
 * Tracks fence devices that have failed since they last reported "on". A BMC that has just restarted can report "off"
 * for a running host and discard power commands, so its "off" is trusted only once it has been stable for some time.
 *
 * A BMC that shares the host's network port also loses its link for some seconds when the host fails. The calls that are
 * made while a node is only late would fall into that gap, and delay the fence that they are meant to speed up. Such a
 * gap therefore counts only against other early calls, and the fence judges the device by its own calls.
 */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { type AgentAction, type AgentAnswer, isUnreachable } from '#src/fencing/drivers/driver.ts';
import { sharesBmc } from './device-list.ts';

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

/** A longer silence could be a restart, so it is an outage even if only early calls have noticed it. */
const LONGEST_GAP: Millis = 15_000;
/** Unless the device has responded this recently, a gap could be the end of a restart that no periodic check noticed. */
const CHECKED_WITHIN: Millis = 60_000;

/** A device that has left a query unanswered for this long is treated as silent before its agent times out. */
const OVERDUE: Millis = 5_000;

/**
 * Whether an "off" from the device is accepted. It is accepted if the device is `trusted`. After an outage, the device
 * is `failed` until it reports "off", and then `settling` until it has done so for STABLE_FOR.
 */
export type Trust = 'trusted' | 'failed' | 'settling';

type CallResult = 'ok' | 'silent' | 'failed';

export interface Outages {
  /** Records the start of a call. */
  begin(): void;
  /** Records the result of a call. `isEarly` means that the node was late, but not lost, when the call began. */
  record(action: AgentAction, answer: AgentAnswer, isEarly?: boolean): void;
  trust(isEarly?: boolean): Trust;
  /** The result of the last call. It is also `silent` if the response to a call in progress is overdue. */
  lastResult(): CallResult;
}

interface NodeOutages {
  readonly devices: Map<string, Outages>;
  /** When the last outage of each of the node's devices began. */
  readonly began: Map<string, { readonly device: FenceDevice; readonly at: Millis }>;
  /** When the last gap of each device was noticed, unless the device has reported "on" since. */
  readonly gaps: Map<FenceDevice, Millis>;
}

/** Outages per daemon. The key is the daemon's clock, because the simulator runs many daemons in one process. */
const daemons = new WeakMap<Clock, Map<string, NodeOutages>>();

export function outagesOf(clock: Clock, device: FenceDevice, node: string): Outages {
  const nodes = daemons.get(clock) ?? new Map<string, NodeOutages>();
  const known: NodeOutages = nodes.get(node) ?? { devices: new Map(), began: new Map(), gaps: new Map() };
  daemons.set(clock, nodes.set(node, known));
  const key = JSON.stringify([device.agent, device.attributes]);
  return known.devices.getOrInsertComputed(key, () => createOutages(clock, device, known));
}

function createOutages(clock: Clock, device: FenceDevice, { began, gaps }: NodeOutages): Outages {
  let hasFailed = false;
  /** Times of the first and the last reading in the current unbroken series of "off". */
  let off: { readonly first: Millis; readonly last: Millis } | undefined;
  /** When the device, while still trusted, accepted a power-off command. Reset once the device reports "off". */
  let acceptedAt: Millis = -Infinity;
  let lastResult: CallResult = 'ok';
  /** When the first call since the last result began. */
  let askedAt: Millis | undefined;
  /** Whether the device has not responded since its last outage began. */
  let isDown = false;
  let respondedAt: Millis = -Infinity;
  /** When the first failed call since the last response began. */
  let failingSince: Millis | undefined;
  const applied = new WeakSet<object>();
  const isTrusted = (): boolean => !hasFailed || (off !== undefined && off.last - off.first >= STABLE_FOR);

  /** Returns true if the failure is an outage. */
  function fail(at: Millis): boolean {
    const isOutage = at - acceptedAt >= CAUSED_WITHIN;
    hasFailed ||= isOutage;
    off = undefined;
    return isOutage;
  }

  /**
   * The protocols of a restarting BMC return at different times, so only one of them may have been seen to fail. Only
   * the start of its outage applies here, because a protocol that stays disabled must not block the other one.
   */
  function applySharedOutages(): void {
    for (const outage of began.values()) {
      if (!applied.has(outage) && sharesBmc(outage.device, device)) fail(outage.at);
      applied.add(outage);
    }
  }

  function startOutage(at: Millis): void {
    if (!fail(at) || isDown) return;
    isDown = true;
    began.set(device.name, { device, at });
  }

  const isSame = (other: FenceDevice): boolean => other === device || sharesBmc(other, device);

  function isGap(answer: AgentAnswer, since: Millis): boolean {
    return isUnreachable(answer) && since - respondedAt < CHECKED_WITHIN && clock.now() - since < LONGEST_GAP;
  }

  return {
    trust(isEarly = false) {
      applySharedOutages();
      // Until the device has responded again, a fence also starts with a reading, as it does after an outage.
      const hasGap = [...gaps].some(([other, at]) => isSame(other) && (isEarly || at > respondedAt));
      if (hasGap && !hasFailed) return 'failed';
      return isTrusted() ? 'trusted' : off === undefined ? 'failed' : 'settling';
    },
    lastResult: () => (clock.now() - (askedAt ?? Infinity) >= OVERDUE ? 'silent' : lastResult),
    begin() {
      askedAt ??= clock.now();
    },
    record(action, answer, isEarly = false) {
      const now = clock.now();
      applySharedOutages();
      askedAt = undefined;
      if (answer.kind !== 'failed') lastResult = 'ok';
      else if (answer.failure !== 'cancelled') lastResult = isUnreachable(answer) ? 'silent' : 'failed';
      if (answer.kind === 'failed') {
        if (['cancelled', 'missing', 'postponed'].includes(answer.failure)) return;
        if (action === 'off' && answer.failure === 'refused' && answer.ms < PROMPT) return;
        const isFirst = failingSince === undefined;
        failingSince ??= now - answer.ms;
        if (isEarly && !hasFailed && isGap(answer, failingSince)) {
          if (isFirst) gaps.set(device, now);
          return;
        }
        return startOutage(now);
      }
      // A call can wait so long for a restarting BMC that it succeeds.
      if (gaps.has(device) && !hasFailed && now - (failingSince ?? now) >= LONGEST_GAP) startOutage(now);
      [isDown, respondedAt, failingSince] = [false, now, undefined];
      if (answer.kind === 'power') {
        if (answer.on) for (const other of gaps.keys()) if (isSame(other)) gaps.delete(other);
        hasFailed &&= !answer.on;
        off = answer.on ? undefined : { first: off?.first ?? now, last: now - answer.ms };
        if (!answer.on) acceptedAt = -Infinity;
      } else if (action === 'off' && isTrusted()) acceptedAt = now;
      else if (action === 'on') [off, acceptedAt] = [undefined, -Infinity];
    },
  };
}
