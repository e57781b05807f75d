/**
 * Estimates the time from a node's failure until it is confirmed off, when its services start elsewhere. The failure is
 * assumed to follow a heartbeat immediately, which is the slowest case.
 */
import type { ExpectedFailover, FailureKind } from '#src/api/types/fencing-status.ts';
import type { Millis } from '#src/base/ports.ts';
import { paceOf, raceTurn, silenceOf } from '#src/cluster/fencing/race-weights.ts';
import { DEVICES } from '#src/cluster/ledger/device-records.ts';
import { fenceRecords } from '#src/cluster/ledger/records.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { countedOn, resetWithin } from '#src/cluster/ledger/watchdog-terms.ts';
import { isIndependent, votesWithout } from '#src/cluster/ledger/witness-role.ts';
import { powerLossOf } from '#src/config/fencing/power-loss.ts';
import { leavesRunning } from '#src/config/fencing/storage-agents.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { canReadTimer, deviceMethods } from '#src/fencing/agents/device-list.ts';
import { evidenceTimeout, unfedLimit } from '#src/fencing/bmc-watchdog.ts';
import type { Latency } from '#src/fencing/drivers/driver.ts';
import { powerWait } from '#src/fencing/power-times.ts';
import { ASSUMED_OFF_MS, type Pace, untilTurn } from '#src/fencing/race.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { OVERDUE } from '#src/membership/peer-machine.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface FailoverInput {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  /** Whether the node reports that it feeds its BMC timer. */
  readonly feedsBmc: (node: NodeId) => boolean;
  /** Whether the node is known to use the timer of its BMC as its `<watchdog>`. */
  readonly bmcResets?: (node: NodeId) => boolean;
  /** Whether the node is a peer outside the active view. */
  readonly isAbsent?: (node: NodeId) => boolean;
}

interface Phases {
  readonly detect: Millis;
  readonly wait: Millis;
  readonly fence: Millis;
}

/** The probe of the kernel and the first reading of a fast BMC. */
const INVESTIGATION_MS: Millis = 300;
/** A timer must show this much more than the limit, because the BMC's clock is not exact. */
const TIMER_MARGIN_MS: Millis = 400;
/** The command and the readings for a host that is already off, with a fast BMC. */
const ALREADY_OFF_MS: Millis = 1_000;
/** A host that was still responding must be silent for this long after it reads off. */
const SILENCE_CHECK_MS: Millis = 1_000;

const KINDS: readonly FailureKind[] = [
  'power-off',
  'kernel-crash',
  'daemon-hang',
  'links-down',
  'power-loss',
];

export function expectedFailovers(input: FailoverInput): readonly ExpectedFailover[] {
  return input.config.nodes.map((node) => {
    const measured = measuredFence(input.ledger, node.id);
    const failures = KINDS.map((kind) => ({
      kind,
      time: failoverTime(input, node, kind),
    }));
    const isFed = input.feedsBmc(node.id);
    const bmcWatchdog = !isFed ? 'no' : canReadTimer(node) ? 'yes' : 'unreadable';
    const isAssumed = measured === undefined && deviceMethods(node).length > 0;
    return {
      node: node.name,
      bmcWatchdog,
      ...(input.bmcResets?.(node.id) && input.config.bmcTimer === undefined && { bmcResets: true }),
      ...(isAssumed && { assumedFence: ASSUMED_OFF_MS }),
      failures,
    };
  });
}

/** Returns null if the node is not fenced automatically after this failure. */
export function failoverTime(
  input: FailoverInput,
  node: NodeConfig,
  kind: FailureKind,
): (Phases & { readonly total: Millis }) | null {
  // The keeper shows that the host still works.
  if (kind === 'daemon-hang' && input.config.watchdog?.lease !== undefined) return null;
  const options = [byDevice(input, node, kind), byWatchdog(input, node)];
  const [best] = options.flatMap((one) => one ?? []).toSorted((a, b) => totalOf(a) - totalOf(b));
  return best === undefined ? null : { ...best, total: totalOf(best) };
}

function totalOf({ detect, wait, fence }: Phases): Millis {
  return detect + wait + fence;
}

/** The duration of the latest fence that powered off the node while it was running. */
function measuredFence(ledger: Ledger, node: NodeId): Millis | undefined {
  return fenceRecords(ledger).findLast(({ record }) => record.node === node && record.wasOn === true)?.record
    .agentMs;
}

/** The slowest measurement of the node's first fence device by any other node, if that device is noticeably slow. */
function measuredLatency({ config, ledger }: FailoverInput, node: NodeId): Latency | undefined {
  return config.nodes
    .flatMap(({ id }) => DEVICES.read(ledger, id)?.latencies ?? [])
    .filter((latency) => latency.node === node)
    .toSorted((a, b) => b.readingMs - a.readingMs)[0];
}

function byDevice(input: FailoverInput, node: NodeConfig, kind: FailureKind): Phases | undefined {
  const { config } = input;
  const { heartbeat, fencing } = config;
  // A BMC without power adds no time, because it is checked when its node is late and is then tried last.
  const devices = deviceMethods(node).find(
    (method) => kind !== 'power-loss' || powerLossOf({ ...node, fence: [method] }, config).survives !== 'no',
  )?.devices;
  if (devices === undefined) return undefined;
  const latency = devices === deviceMethods(node)[0]?.devices ? measuredLatency(input, node.id) : undefined;
  const powerOffMs = measuredFence(input.ledger, node.id) ?? ASSUMED_OFF_MS + (latency?.fenceMs ?? 0);
  const silenceCheck = kind === 'daemon-hang' ? SILENCE_CHECK_MS + 2 * heartbeat.keepalive : 0;
  const fence = Math.max(
    powerWait(devices),
    kind === 'power-off'
      ? (latency?.fenceMs ?? Math.min(powerOffMs, ALREADY_OFF_MS))
      : powerOffMs + silenceCheck,
  );
  const isUnfed =
    (kind === 'kernel-crash' || kind === 'daemon-hang') && input.feedsBmc(node.id) && canReadTimer(node);
  const isOff = kind === 'power-off' && !devices.some(({ agent }) => leavesRunning(agent));
  const investigated = OVERDUE * heartbeat.keepalive + INVESTIGATION_MS + (latency?.readingMs ?? 0);
  const evidenceAt = isOff
    ? investigated
    : isUnfed && kind === 'kernel-crash'
      ? Math.max(investigated, unfedLimit(heartbeat) + TIMER_MARGIN_MS)
      : Infinity;
  const others = config.nodes.flatMap(({ id }) => (id === node.id ? [] : id));
  const keepsQuorum = judgeQuorum(votesOf(config), others, true).quorate;
  const isEarly = heartbeat.fastFailover === true && keepsQuorum;
  const detect = Math.round(Math.min(heartbeat.deadtime, isEarly ? evidenceAt : Infinity));
  // A node that waits for a delay reads the power state in the meantime.
  if (isOff) return { detect, wait: 0, fence };
  const grace = fencing.postFailDelay;
  const peer = partnerOf(config.nodes, node.id);
  if (!votesWithout(config, input.ledger, node.id).twoNode || peer === undefined)
    return { detect, wait: grace, fence };
  if (detect < heartbeat.deadtime && grace === 0) return { detect, wait: 0, fence };
  // An expired timer provides no information.
  const skipsTurn = isUnfed && evidenceTimeout(heartbeat) > heartbeat.deadtime + grace;
  const turn = skipsTurn ? 0 : fenceDelay(input, peer.id, node.id);
  return { detect, wait: Math.round(Math.max(0, silenceOf(heartbeat) + grace + turn - detect)), fence };
}

function fenceDelay({ config, ledger }: FailoverInput, self: NodeId, peer: NodeId): Millis {
  const { place } = raceTurn({
    config,
    ledger,
    self,
    peer,
    ledgerBeforeDoubt: undefined,
    mayBeOutdated: false,
  });
  return untilTurn(expectedPace(config, ledger), place, false, 0);
}

function byWatchdog({ config, ledger, isAbsent }: FailoverInput, node: NodeConfig): Phases | undefined {
  const { standing, incarnation } = nodeRecord(ledger, node.id);
  if (isIndependent(ledger, incarnation?.boot)) return undefined;
  // The terms of an absent node apply only while the cluster is waiting for it.
  if (isAbsent?.(node.id) === true && standing !== 'lost' && standing !== 'held') return undefined;
  const terms = node.fence.some(({ self }) => self === true) ? countedOn(ledger, node.id) : undefined;
  if (terms === undefined) return undefined;
  const detect = config.heartbeat.deadtime;
  // The wait counts from the last acknowledgment, so it includes the detection.
  return { detect, wait: Math.max(0, resetWithin(terms) - detect), fence: 0 };
}

/** Returns the pace of a race in which both nodes run this version of Picket with this configuration. */
function expectedPace(config: ClusterConfig, ledger: Ledger): Pace {
  const pace = paceOf(config, ledger);
  return { ...pace, peerChecksAhead: pace.checksAhead === true };
}
