/**
 * Asks the fence devices of a silent node whether it is off or has crashed. Such evidence only shortens the wait before
 * a fence. It is never the proof of one.
 */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice, HeartbeatConfig, NodeConfig } from '#src/config/model.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import { outagesOf } from '#src/fencing/agents/outages.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { isBuiltIn } from '#src/fencing/drivers/select.ts';
import { judgeTimer, type PeerSilence, type ReadBmcTimer, sinceFeeding } from './bmc-watchdog.ts';
import { responsiveFirst } from './method-order.ts';
import { planAll } from './power-state.ts';
import { attemptPorts, readAll } from './readings.ts';

/** `askedAt` is when the device was queried, monotonic ms. */
export type Evidence =
  | { readonly kind: 'off'; readonly askedAt: Millis; readonly devices: readonly FenceDevice[] }
  | { readonly kind: 'unfed'; readonly askedAt: Millis; readonly unfedFor: Millis };

/** `wait` is the time after which the watchdog may provide evidence, or Infinity. */
export interface NoEvidence {
  readonly kind: 'none';
  readonly wait: Millis;
  readonly reason: string;
}

export interface EvidenceQuery {
  readonly ports: AgentPorts & { readonly catalog: AgentCatalog };
  readonly readTimer: ReadBmcTimer;
  readonly node: NodeConfig;
  readonly timing: HeartbeatConfig;
  readonly doubted: (device: FenceDevice) => boolean;
  /** Undefined unless the node feeds its BMC timer. */
  readonly silence: () => PeerSilence | undefined;
}

const none = (reason: string, wait = Infinity): NoEvidence => ({ kind: 'none', wait, reason });

/** Never rejects, and is bounded by the devices' timeouts. */
export async function findEvidence(
  query: EvidenceQuery,
  cancel: AbortSignal,
): Promise<Evidence | NoEvidence> {
  const { ports, node, doubted } = query;
  const fence = responsiveFirst(ports.clock, deviceMethods(node), node.name);
  const plan = (await planAll(ports.catalog, fence, doubted))
    .filter((one) => one.kind === 'plan')
    .find(({ off }) => off.every((step) => step.cutsPower && step.doubted !== true));
  if (plan !== undefined) {
    const devices = plan.off.map(({ device }) => device);
    if (devices.some((device) => mayLockAccount(query, device)))
      return none('the last check of its fence device failed');
    const askedAt = ports.clock.now();
    const early = { ...ports, isLate: () => true };
    const reading = await readAll(attemptPorts(early, node.name, undefined), plan.off, cancel);
    if (reading.kind === 'off')
      return (await findFeeding(query, cancel)) ?? { kind: 'off', askedAt, devices };
    if (reading.kind === 'unreadable') return none('its power state cannot be read');
  }
  return readWatchdog(query, cancel);
}

/** An external agent does not limit failed logins, so after a failure it is left to the device checks. */
function mayLockAccount({ ports, node }: EvidenceQuery, device: FenceDevice): boolean {
  return !isBuiltIn(device.agent) && outagesOf(ports.clock, device, node.name).lastResult() === 'failed';
}

/**
 * A BMC that has just restarted can report off for a running host, and would then also confirm a fence that had no
 * effect. A watchdog that is still fed contradicts such a reading. Some timers keep running after a real power loss, so
 * the wait ends when the next feeding is overdue.
 */
async function findFeeding(query: EvidenceQuery, cancel: AbortSignal): Promise<NoEvidence | undefined> {
  if (query.silence() === undefined) return undefined;
  const timer = await query.readTimer(query.node, cancel);
  if (typeof timer === 'string') return undefined;
  const { shown, sure } = sinceFeeding(timer);
  const { keepalive } = query.timing;
  return sure > keepalive
    ? undefined
    : none('its BMC reports off, but the BMC timer is still fed', Math.max(0, keepalive - shown));
}

async function readWatchdog(query: EvidenceQuery, cancel: AbortSignal): Promise<Evidence | NoEvidence> {
  // A node that announces no limit does not expect to be fenced before the deadtime.
  const unannounced = none('its last heartbeat did not announce the BMC timer');
  if (query.silence()?.unfedLimit === undefined) return unannounced;
  const askedAt = query.ports.clock.now();
  const timer = await query.readTimer(query.node, cancel);
  const silence = query.silence();
  if (typeof timer === 'string') return none(timer);
  if (silence === undefined) return unannounced;
  const verdict = judgeTimer(timer, silence, query.timing);
  if (verdict.kind === 'unfed') return { ...verdict, askedAt };
  const reason = `its BMC timer was fed ${sinceFeeding(timer).shown} ms ago, and its last heartbeat arrived ${Math.round(silence.silentFor)} ms ago`;
  return none(reason, verdict.kind === 'open' ? verdict.wait : Infinity);
}
