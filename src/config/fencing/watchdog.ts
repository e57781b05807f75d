/** `<watchdog>`, `<bmc_timer>`, and checks for nodes that are fenced by their own watchdog (`<method name="self">`). */
import { formatDuration, SECOND } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { BMC_TIMER, IPMI_DEVICE, WATCHDOG } from '#src/config/grammar/watchdog.ts';
import { attributePlace, findElements, type XmlElement } from '#src/config/xml/element.ts';
import { DEFAULT_DEADTIME, DEFAULT_WATCHDOG, SLOW_WATCHDOG } from '../defaults.ts';
import type { BmcTimerConfig, HeartbeatConfig, NodeConfig, QuorumConfig, WatchdogConfig } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import type { Problems } from '../reading/problems.ts';

export const DEFAULT_DEVICE = '/dev/watchdog';

/** A lease replaces `deadtime` and `no_quorum_grace`, so it is the default only if neither has been raised. */
export function readWatchdog(
  element: XmlElement | undefined,
  { deadtime }: HeartbeatConfig,
  { noQuorumGrace }: QuorumConfig,
  problems: Problems,
): WatchdogConfig | undefined {
  if (element === undefined) return undefined;
  const attributes = readAttributes(element, '<watchdog>', problems, WATCHDOG);
  const device = attributes.path('device', DEFAULT_DEVICE) ?? DEFAULT_DEVICE;
  const hasOwnTimes =
    element.attributes.has('timeout') ||
    element.attributes.has('lease') ||
    Math.max(deadtime, noQuorumGrace) > DEFAULT_DEADTIME;
  const defaults = hasOwnTimes ? { ...SLOW_WATCHDOG, lease: 0 } : DEFAULT_WATCHDOG;
  const timeout = attributes.duration('timeout', defaults.timeout);
  if (timeout % SECOND !== 0)
    attributes.error('timeout', `timeout must be a whole number of seconds, not ${formatDuration(timeout)}`);
  const lease = attributes.duration('lease', defaults.lease);
  attributes.finishLeaf();
  return { device, timeout, ...(lease > 0 && { lease }) };
}

/**
 * Returns restart_hold for a cluster with a watchdog. A restarting daemon must be back before the watchdog resets its
 * node, so the default is shorter, and a longer setting causes a warning. `beat` is the `<heartbeat>` element.
 */
export function restartHoldWith(
  watchdog: WatchdogConfig | undefined,
  { restartHold }: HeartbeatConfig,
  beat: XmlElement | undefined,
  problems: Problems,
): Millis {
  if (watchdog === undefined) return restartHold;
  const limit = watchdog.timeout + (watchdog.lease ?? 0);
  if (restartHold < limit) return restartHold;
  const given = beat?.attributes.get('restart_hold');
  // Use only three quarters, because the new daemon also needs time to open the device.
  if (beat === undefined || given === undefined) return Math.round((limit * 3) / 4);
  const terms = watchdog.lease === undefined ? 'timeout' : 'lease and timeout';
  const message = `<heartbeat>: restart_hold is not shorter than the watchdog ${terms} of ${formatDuration(limit)}`;
  const hint =
    'the watchdog resets the node if the daemon is not back by then, so a longer wait has no benefit';
  problems.warning({ at: given.at, path: beat.path }, message, hint);
  return restartHold;
}

interface SelfSurroundings {
  readonly nodes: readonly NodeConfig[];
  readonly quorum: QuorumConfig;
  readonly watchdog: WatchdogConfig | undefined;
}

/** Checks the settings that rely on self-fencing. They require a watchdog, and a majority without the node. */
export function checkSelfFencing(cluster: XmlElement, rest: SelfSurroundings, problems: Problems): void {
  const { quorum, watchdog } = rest;
  const cman = cluster.children.find(({ attributes }) => attributes.has('no_quorum_policy'));
  const policy = cman && attributePlace(cman, 'no_quorum_policy');
  if (quorum.noQuorumPolicy === 'self-fence' && watchdog === undefined) {
    problems.error(
      policy ?? cluster,
      '<cman>: no_quorum_policy="self-fence" requires a watchdog',
      'add <watchdog/>, or use no_quorum_policy="stop"',
    );
  }
  const methods = findElements(cluster, 'clusternodes', 'clusternode', 'fence', 'method');
  const first = methods.find(({ attributes }) => attributes.get('name')?.value.trim() === SELF_METHOD);
  if (first === undefined) return;
  if (quorum.twoNode) {
    const message = 'method "self" cannot be used with two nodes, because neither has a majority alone';
    problems.error(first, message, 'add a <witness> on a third host, or a fence device');
  }
  if (watchdog === undefined) {
    problems.error(first, 'method "self" requires a watchdog on every node', 'add <watchdog/>');
  }
  if (quorum.noQuorumPolicy === 'freeze') {
    const message =
      'method "self" conflicts with no_quorum_policy="freeze": the watchdog would reset the frozen node';
    problems.error(policy ?? first, message, 'set no_quorum_policy="stop" or "self-fence" on <cman>');
  }
}

/** The method that needs no device, because the node's own watchdog resets it. */
export const SELF_METHOD = 'self';

export function readBmcTimer(
  element: XmlElement | undefined,
  problems: Problems,
): BmcTimerConfig | undefined {
  if (element === undefined) return undefined;
  const attributes = readAttributes(element, '<bmc_timer>', problems, BMC_TIMER);
  const device = attributes.path('device', IPMI_DEVICE) ?? IPMI_DEVICE;
  // Opening a watchdog device would start a timer that resets the host.
  if (device.startsWith('/dev/watchdog'))
    attributes.wrong('device', `device must be an IPMI device, not the watchdog ${device}`, IPMI_DEVICE);
  attributes.finishLeaf();
  return { device };
}
