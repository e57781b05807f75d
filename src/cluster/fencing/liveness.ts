/**
 * Checks whether a node is still alive after its fence device has reported it off. Any response from the host voids
 * that report. Silence proves nothing, but it leaves the report valid.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { FenceDevice, NodeConfig } from '#src/config/model.ts';
import type { Liveness } from '#src/fencing/fence-types.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { NodeId } from '#src/membership/types.ts';
import { exclusiveAddresses, type HostWatch } from './host-watch.ts';

export interface LivenessChecks extends Monitor {
  /** Starts pinging a late node, so that the result is already known by the time the node is fenced. */
  watch(node: NodeId): void;
  /** Resolves with any sign that the host is alive. Settles within seconds, and never rejects. */
  signOfLife(node: NodeConfig, cancel: AbortSignal): Promise<string | undefined>;
  of(node: NodeId): Liveness;
}

export interface LivenessDeps extends NodeContext {
  /** Whether the node is late or dead and may have to be fenced. */
  readonly isSuspect: (node: NodeId) => boolean;
  readonly ping: HostWatch['ask'];
  /** Called with devices that have kept reporting "off" while the node responded. */
  readonly contradicted: (node: NodeConfig, devices: readonly FenceDevice[], evidence: string) => void;
}

const PING_EVERY: Millis = 1_000;
/** If a host has not replied to continuous pings for this long, it is not pinged again after its device reports off. */
export const SILENT_AFTER: Millis = 250;
/**
 * How long beyond the deadtime a silent host is pinged continuously. A fence after that takes a second longer, because
 * it needs a new ping.
 */
const WATCH_FOR: Millis = 20_000;
/** Linux sends one ICMP error per second to each peer (icmp_ratelimit). */
const ICMP_INTERVAL: Millis = 1_000;
const RETRIES = 2;

export function createLivenessChecks(deps: LivenessDeps): LivenessChecks {
  const { clock, config, membership } = deps;
  /** When the first and the latest of the continuous pings began, for each node that has not answered any of them. */
  const unanswered = new Map<NodeId, { readonly first: Millis; readonly latest: Millis }>();
  const stopped = new AbortController();

  async function watch(node: NodeId): Promise<void> {
    if (unanswered.has(node)) return;
    const began = clock.now();
    const end = began + config().heartbeat.deadtime + WATCH_FOR;
    while (!stopped.signal.aborted && deps.isSuspect(node) && clock.now() < end) {
      unanswered.set(node, { first: began, latest: clock.now() });
      const next = clock.now() + PING_EVERY;
      if ((await deps.ping(node)) !== undefined) break;
      if (clock.now() < next) await pause(clock, next - clock.now(), stopped.signal);
    }
    unanswered.delete(node);
  }

  async function pingReply(node: NodeId): Promise<string | undefined> {
    const { first = Infinity, latest = -Infinity } = unanswered.get(node) ?? {};
    const isSilent = clock.now() - first >= SILENT_AFTER && clock.now() - latest < PING_EVERY + SILENT_AFTER;
    const address = isSilent && deps.isSuspect(node) ? undefined : await deps.ping(node);
    return address === undefined ? undefined : `it responds to ping at ${address}`;
  }

  /** The kinds of traffic that a live host sends: how long ago each last arrived, and the longest gap to expect. */
  function traffic(node: NodeConfig): readonly { age: Millis; gap: Millis; evidence: string }[] {
    const {
      silentFor = Infinity,
      unreadFor = Infinity,
      refusedFor = Infinity,
    } = membership().peer(node.id) ?? {};
    const { keepalive, port } = config().heartbeat;
    const gap = MISSED_KEEPALIVES * keepalive;
    const heartbeats = {
      age: Math.min(silentFor, unreadFor),
      gap,
      evidence: 'it is still sending heartbeats',
    };
    if (exclusiveAddresses(node.id, config(), deps.self).length < node.addresses.length) return [heartbeats];
    const evidence = `its host reports that UDP port ${port} is closed`;
    return [heartbeats, { age: refusedFor, gap: gap + ICMP_INTERVAL, evidence }];
  }

  async function check(
    node: NodeConfig,
    cancel: AbortSignal,
    retries = RETRIES,
  ): Promise<string | undefined> {
    const began = clock.now();
    const overdueIn = Math.max(...traffic(node).map(({ age, gap }) => gap - age));
    const reply = await pingReply(node.id);
    if (reply !== undefined) return reply;
    if (clock.now() < began + overdueIn) await pause(clock, began + overdueIn - clock.now(), cancel);
    const took = clock.now() - began;
    const evidence = traffic(node).find(({ age }) => age < took)?.evidence;
    // If this node has stalled, the ping may have timed out and heartbeats may still be waiting in the socket.
    const hasStalled = took > Math.max(overdueIn, PING_EVERY) + PING_EVERY;
    return (
      evidence ??
      (hasStalled && retries > 0 && !cancel.aborted ? check(node, cancel, retries - 1) : undefined)
    );
  }

  return {
    watch: (node) => void watch(node),
    peerChanged({ id, to }) {
      if (to === 'late' && deps.epoch() !== undefined && membership().held(id) === undefined) void watch(id);
    },
    signOfLife: check,
    stop: () => stopped.abort(),
    of(id) {
      const find = (): NodeConfig | undefined => config().nodes.find((node) => node.id === id);
      return {
        async check(devices, cancel) {
          const node = find();
          // A device that the node re-enables itself (unfencing) does not control its power.
          const isUnfenced = ({ name }: FenceDevice): boolean =>
            node?.unfence?.some((device) => device.name === name) === true;
          return node === undefined || devices.every(isUnfenced) ? undefined : check(node, cancel);
        },
        contradicted(devices, evidence) {
          const node = find();
          if (node !== undefined) deps.contradicted(node, devices, evidence);
        },
      };
    },
  };
}
