/**
 * Times by which a node feeds its watchdog: kept in the ledger (`watchdog:ID`), so that a majority knows when that node
 * must have been reset, and in the run folder, so that the next daemon of the same boot uses no longer ones. Pure.
 */
import type { ClusterConfig } from '#src/config/model.ts';
import { parseJson } from '#src/host/json.ts';
import type { Millis, Watchdog } from '#src/host/ports.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Value of the record `watchdog:ID`. */
export interface WatchdogTerms {
  /** Boot id of the kernel that runs the watchdog: the record says nothing about a later boot. */
  readonly boot: string;
  readonly armed: boolean;
  /** ms after which a heartbeat that a majority has echoed no longer lets the node feed it. */
  readonly patience: Millis;
  /** ms after the last feeding by which the node has been reset. */
  readonly timeout: Millis;
  /** A node that owns anything feeds it only with a majority: see watchdog-policy.ts. */
  readonly strict: boolean;
  /** The DRBD devices of its cluster.xml are up only under that rule, and it takes them down before it says that it has left. */
  readonly guardsDisks?: true;
}

const WATCHDOG = 'watchdog:';

export function watchdogKey(node: NodeId): string {
  return `${WATCHDOG}${node}`;
}

export function watchdogTerms(ledger: Ledger, node: NodeId): WatchdogTerms | undefined {
  return readTerms(ledger.get(watchdogKey(node))?.value);
}

/** Terms as a member reported or stored them; undefined when the value is none. */
export function readTerms(value: unknown): WatchdogTerms | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const { boot, armed, patience, timeout, strict, guardsDisks } = value as Partial<WatchdogTerms>;
  const numbers = [patience, timeout].every((one) => typeof one === 'number' && one >= 0);
  if (typeof boot !== 'string' || !numbers) return undefined;
  return {
    boot,
    armed: armed === true,
    patience: patience ?? 0,
    timeout: timeout ?? 0,
    strict: strict === true,
    ...(guardsDisks === true && { guardsDisks }),
  };
}

/** As a member publishes them; undefined when the text is none of this. */
export function publishedTerms(text: string): WatchdogTerms | undefined {
  return parseJson(text, readTerms);
}

/** Whether the node has `<method name="self">`: the others count it as off by time. */
export function fencesItself(nodes: ClusterConfig['nodes'], node: NodeId): boolean {
  return nodes.find(({ id }) => id === node)?.fence.some((method) => method.self === true) === true;
}

export function configuredTerms(
  { heartbeat, quorum, nodes }: ClusterConfig,
  self: NodeId,
): Pick<WatchdogTerms, 'patience' | 'strict' | 'guardsDisks'> {
  const isCounted = fencesItself(nodes, self);
  return {
    patience: heartbeat.deadtime + quorum.noQuorumGrace,
    strict: isCounted || quorum.noQuorumPolicy !== 'freeze',
    ...(isCounted && { guardsDisks: true }),
  };
}

/**
 * Driver of Intel's chipsets. Some count down twice, where the firmware has switched off their interrupt (SMI): the
 * first time only raises a flag. Which of them do can't be seen, and the driver knows one time.
 */
const MAY_COUNT_TWICE = 'iTCO_wdt';

/** Latest time from the last feeding until that device has reset its host. */
export function latestReset({ identity, timeout }: Pick<Watchdog, 'identity' | 'timeout'>): Millis {
  return identity === MAY_COUNT_TWICE ? 2 * timeout : timeout;
}

/** Time from when a majority last heard such a node until it has been reset, or owns nothing (fencing.md). */
export function resetWithin({ patience, timeout }: Pick<WatchdogTerms, 'patience' | 'timeout'>): Millis {
  return patience + 2 * timeout;
}

/** Terms by which others may count on the watchdog of that node, as it runs or was lost; undefined when they can't. */
export function countedOn(ledger: Ledger, node: NodeId): WatchdogTerms | undefined {
  const terms = watchdogTerms(ledger, node);
  const { boot } = nodeRecord(ledger, node).incarnation ?? {};
  return terms?.armed === true && terms.strict && terms.boot === boot ? terms : undefined;
}

/** Whether the node, in the boot that was a member last, has said that its DRBD devices outlast neither its watchdog nor its leave. */
export function guardsDisks(ledger: Ledger, node: NodeId): boolean {
  const terms = watchdogTerms(ledger, node);
  return terms?.guardsDisks === true && terms.boot === nodeRecord(ledger, node).incarnation?.boot;
}
