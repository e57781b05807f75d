/**
 * The timing rules by which a node feeds its watchdog. The ledger (`watchdog:ID`) holds them so that a majority can
 * compute when the node must have been reset. The run directory holds them so that a restarted daemon cannot relax
 * them.
 */

import * as v from 'valibot';
import { flag, type Infer, object, onlyTrue, optional, text } from '#src/api/types/schema.ts';
import type { Millis, Watchdog } from '#src/base/ports.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import { strict } from '#src/cluster/base/validation.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { compareEpochs } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { FormerHolder } from '#src/wire/witness-types.ts';
import { dependsOnWitness, mayBeIndependent } from './witness-role.ts';

const span = strict(v.pipe(v.number(), v.minValue(0)));

/** The result of `picket drill --watchdog`, which the tested host keeps across its boots. */
export type WatchdogTestResult = Infer<typeof WatchdogTestResult>;
export const WatchdogTestResult = object({
  /** The daemon that ran the test. */
  target: object({ boot: text(), count: span }),
  /** The result applies only to the driver with this name. */
  identity: text(),
  passed: flag(),
  /** How long the host is known to have run after the last feeding. */
  survived: span,
});

/** Value of the record `watchdog:ID`. */
export type WatchdogTerms = Infer<typeof WatchdogTerms>;
const WatchdogTerms = object({
  boot: text(),
  armed: flag(),
  /** The lease: how long the node may keep feeding after it sent a heartbeat that a majority has acknowledged. */
  patience: span,
  /**
   * The longest time from the last feeding until the reset. With a feeder process, it includes the lease, because older
   * coordinators wait only three timeouts after a node has lost the witness's vote.
   */
  timeout: span,
  /** The same time without the lease. Present only if a feeder process holds the device. */
  deviceTimeout: optional(span),
  /** Whether the node needs a majority to feed the watchdog while it runs anything. See watchdog-policy.ts. */
  strict: flag(),
  /**
   * The `strict` rule also covers the node's DRBD devices, and the node takes them down before it announces that it has
   * left.
   */
  guardsDisks: optional(onlyTrue()),
  tested: optional(WatchdogTestResult),
});

/** No node relies on a watchdog whose terms are invalid, so its host must be fenced by a device or confirmed down. */
export const WATCHDOG = defineFact({ prefix: 'watchdog', schema: WatchdogTerms, bootOf: ({ boot }) => boot });
export const watchdogTerms = WATCHDOG.read;

/** Like `watchdogTerms`, but without the terms of an earlier boot, whose watchdog no longer runs. */
export function currentTerms(ledger: Ledger, node: NodeId): WatchdogTerms | undefined {
  return WATCHDOG.ofBoot(ledger, node, nodeRecord(ledger, node).incarnation?.boot);
}

export function testState(result: WatchdogTestResult | undefined): 'never' | 'passed' | 'failed' {
  if (result === undefined) return 'never';
  return result.passed ? 'passed' : 'failed';
}

/** Whether the node has `<method name="self">`, so that the other nodes treat it as off after a timeout. */
export function fencesItself(nodes: ClusterConfig['nodes'], node: NodeId): boolean {
  return nodes.find(({ id }) => id === node)?.fence.some((method) => method.self === true) === true;
}

export interface FeedingRules extends Pick<WatchdogTerms, 'strict' | 'guardsDisks'> {
  /** How long an acknowledgment by a majority allows the node to feed its watchdog. */
  readonly lease: Millis;
}

/** `hasFeeder` is fixed when the watchdog is armed. If the daemon feeds the device, the `lease` attribute does not apply. */
export function configuredRules(
  { heartbeat, quorum, nodes, watchdog }: ClusterConfig,
  self: NodeId,
  hasFeeder = false,
): FeedingRules {
  const isCounted = fencesItself(nodes, self);
  return {
    lease: (hasFeeder ? watchdog?.lease : undefined) ?? heartbeat.deadtime + quorum.noQuorumGrace,
    strict: isCounted || quorum.noQuorumPolicy !== 'freeze',
    ...(isCounted && { guardsDisks: true }),
  };
}

/**
 * The watchdog driver for Intel chipsets. If the firmware has disabled their interrupt (SMI), some of them count down
 * twice, and the first expiry only sets a flag. This cannot be detected, and the driver reports a single timeout.
 */
const MAY_COUNT_TWICE = 'iTCO_wdt';

/** The longest time from the last feeding until the device resets its host. */
export function latestReset({ identity, timeout }: Pick<Watchdog, 'identity' | 'timeout'>): Millis {
  return identity === MAY_COUNT_TWICE ? 2 * timeout : timeout;
}

/** The longest time from the last feeding until the reset, according to the published terms. */
export function deviceTimeoutOf({ deviceTimeout, timeout }: WatchdogTerms): Millis {
  return deviceTimeout ?? timeout;
}

/**
 * The longest time from the last check that permitted a write until the reset. The write can be delayed for almost a
 * timeout. So can the close that follows it, for example when the process is killed. Each of them feeds the watchdog
 * when it completes, and a longer delay ends in the reset. test/model/self-fence.pml shows that all three are necessary.
 */
function resetAfterLastCheck(terms: WatchdogTerms): Millis {
  const timeout = deviceTimeoutOf(terms);
  return 3 * timeout;
}

/**
 * The longest time from a majority's last heartbeat acknowledgment until the node has been reset or runs nothing
 * (docs/watchdog.md).
 */
export function resetWithin(terms: WatchdogTerms): Millis {
  return terms.patience + resetAfterLastCheck(terms);
}

/**
 * The same time from the witness's last grant. A node with a feeder treats a grant like any other acknowledgment. Other
 * nodes feed their watchdog for as long as the grant is valid, which is one deadtime.
 */
export function resetAfterGrant(terms: WatchdogTerms, deadtime: Millis): Millis {
  return (terms.deviceTimeout === undefined ? deadtime : terms.patience) + resetAfterLastCheck(terms);
}

/**
 * The terms under which other nodes may rely on the watchdog of the node's recorded boot. Undefined if they cannot. Some
 * watchdogs accept feeding but never fire, which only a drill can detect.
 */
export function countedOn(ledger: Ledger, node: NodeId): WatchdogTerms | undefined {
  if (mayBeIndependent(ledger, node)) return undefined;
  const terms = watchdogTerms(ledger, node);
  const { boot } = nodeRecord(ledger, node).incarnation ?? {};
  if (terms?.tested?.passed !== true) return undefined;
  return terms.armed && terms.strict && terms.boot === boot ? terms : undefined;
}

/** Whether the node's watchdog is armed, but has no result of a drill. */
export function awaitsDrill(ledger: Ledger, node: NodeId): boolean {
  const terms = currentTerms(ledger, node);
  return terms?.armed === true && terms.tested === undefined;
}

/**
 * Whether the published terms still bind the node, given the former holders that the witness has reported. With the
 * witness's vote, a node can have run in a later boot, whose watchdog may be unarmed or slower.
 */
export function isBoundByTerms(ledger: Ledger, node: NodeId, former: readonly FormerHolder[]): boolean {
  const published = ledger.get(WATCHDOG.key(node))?.stamp.epoch;
  const boot = watchdogTerms(ledger, node)?.boot;
  const isOfLaterBoot = ({ epoch, boots = [] }: FormerHolder): boolean =>
    boots.some((one) => one.boot !== boot && one.view > (published?.number ?? 0)) ||
    // An older witness reveals only the boot of the proposer.
    (compareEpochs(epoch, published) > 0 && epoch.proposer === node && epoch.incarnation.boot !== boot);
  return (
    dependsOnWitness(ledger, node, former) && !former.some((one) => one.node === node && isOfLaterBoot(one))
  );
}

/**
 * Whether the node guaranteed, in its last boot as a member, that its DRBD devices are down once it is reset or leaves.
 */
export function guardsDisks(ledger: Ledger, node: NodeId): boolean {
  return currentTerms(ledger, node)?.guardsDisks === true;
}
