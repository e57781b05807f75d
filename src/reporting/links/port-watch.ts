/**
 * Detects that the TCP port of a peer is blocked although its heartbeats arrive. The port is also probed while a session
 * is open, because a stateful firewall keeps that session working and blocks only the next one. The results travel in
 * the heartbeats, so that both nodes can report them without a session.
 *
 * It also detects a firewall that rejects the UDP port. If both nodes send from that port, a stateful firewall passes
 * some of the heartbeats as replies, so the link appears to be up.
 */
import { type Blocked, isBlocked, type Millis, type Probes, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Loop, type NextRound } from '#src/cluster/base/monitor.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeAddress } from '#src/config/model.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { BlockedLink, Heartbeat } from '#src/wire/types.ts';

export interface PortWatchDeps extends Pick<NodeContext, 'clock' | 'nodeName' | 'emit'> {
  readonly self: NodeId;
  readonly peers: () => readonly PeerView[];
  readonly address: (node: NodeId, link: number) => NodeAddress | undefined;
  readonly connect: Probes['connect'];
  /** See Observations.rejectedFor. */
  readonly rejectedFor: (node: NodeId, link: number) => Millis | undefined;
  readonly detectFirewall: () => Promise<string | undefined>;
  /** Sets these fields in this node's heartbeats. */
  readonly announce: (fields: Pick<Heartbeat, 'blocked' | 'firewall'>) => void;
}

export interface PortWatch extends Loop {
  /** Probes every path now, as often as a fault requires. */
  refresh(): Promise<void>;
  /** Must be called when the heartbeats may show a fault. See cluster/health/link-watch.ts. */
  follow(): void;
  /** Probes the healthy paths that are due, which need no timer of their own. */
  poll(): void;
  warnings(): readonly Condition[];
}

interface Path {
  readonly node: NodeId;
  readonly link: number;
  /** When the last probe ended; Infinity while one is in progress. */
  probedAt: Millis;
  failures: number;
  result: Blocked | undefined;
  /** The number of checks in which heartbeats both arrived and were rejected. */
  rejections: number;
}

/** The interval while a fault is reported. */
const FAULT_INTERVAL_MS: Millis = 5_000;
/** The interval while a fault is being confirmed. */
const CHECK_INTERVAL_MS: Millis = 2_000;
const HEALTHY_INTERVAL_MS: Millis = 15_000;
/** This allows for two retransmissions of the SYN. */
const TIMEOUT_MS: Millis = 3_500;
/** `picket doctor` waits for all attempts. */
const REQUESTED_TIMEOUT_MS: Millis = 2_000;
const POLL_MS: Millis = 100;
/** The number of consecutive failures that make a fault. */
const FAILURES = 3;
/** ICMP errors are rate-limited, so a rejection is remembered for this long. */
const REJECTION_MS: Millis = 10_000;

export function createPortWatch(deps: PortWatchDeps): PortWatch {
  const { self, clock, nodeName } = deps;
  /** The working links, by peer incarnation. */
  let paths = new Map<string, Path>();
  let warnings = new Map<string, { readonly warning: Condition; readonly link: string }>();
  let firewall: string | undefined;
  const task = createTask(clock, check);
  let next: NextRound;
  const trouble = { key: '', checks: 0 };

  async function probe(path: Path, timeout = TIMEOUT_MS): Promise<void> {
    const [local, remote] = [self, path.node].map((node) => deps.address(node, path.link));
    if (local === undefined || remote === undefined) return;
    path.probedAt = Infinity;
    const result = await deps.connect(local.ip, { host: remote.ip, port: remote.port }, timeout);
    path.probedAt = clock.now();
    path.failures = isBlocked(result) ? path.failures + 1 : 0;
    if (path.failures === 1) task.wake(CHECK_INTERVAL_MS);
    if (!isBlocked(result)) path.result = undefined;
    // ICMP errors are rate-limited, so a rejected connection sometimes times out instead.
    else if (result !== 'timed-out' || path.result === undefined) path.result = result;
  }

  /** Waits for the next heartbeat, because a daemon that has just exited also refuses connections. */
  async function isHeardAgain({ node, link }: Path): Promise<boolean> {
    const since = clock.now();
    while (clock.now() - since < REQUESTED_TIMEOUT_MS) {
      await pause(clock, POLL_MS);
      const silentFor = deps.peers().find(({ id }) => id === node)?.links[link]?.silentFor ?? Infinity;
      if (silentFor < clock.now() - since) return true;
    }
    return false;
  }

  function countRejections(path: Path, silentFor: Millis): void {
    const age = deps.rejectedFor(path.node, path.link) ?? Infinity;
    if (age > REJECTION_MS) path.rejections = 0;
    else if (age < CHECK_INTERVAL_MS && silentFor < CHECK_INTERVAL_MS) path.rejections++;
  }

  function probeAll(peers: readonly PeerView[]): void {
    const known = paths;
    paths = new Map();
    for (const { id: node, links, incarnation } of peers) {
      for (const [link, { up, silentFor = Infinity }] of links.entries()) {
        if (!up) continue;
        const key = `${node} ${link} ${incarnation?.boot} ${incarnation?.count}`;
        const path = known.get(key) ?? {
          node,
          link,
          probedAt: -Infinity,
          failures: 0,
          result: undefined,
          rejections: 0,
        };
        paths.set(key, path);
        countRejections(path, silentFor);
        const age = clock.now() - path.probedAt;
        // Each probe requires a newer heartbeat, so that a dead daemon or a cut cable is not reported as a firewall.
        if (silentFor < age && (path.failures > 0 || age >= HEALTHY_INTERVAL_MS)) void probe(path);
      }
    }
  }

  function warningsOf(from: NodeId, blocked: readonly BlockedLink[], peers: readonly PeerView[]) {
    const places = blocked.flatMap((one) => {
      const address = deps.address(one.node, one.link);
      return address === undefined ? [] : [{ ...address, node: one.node, result: one.result, udp: one.udp }];
    });
    return [...Map.groupBy(places, ({ node, port, udp }) => `${from} ${node} ${port} ${udp}`)].flatMap(
      ([key, all]) => {
        const [first] = all;
        if (first === undefined) return [];
        const { node: to, port } = first;
        const warning = condition(first.udp ? 'link.udp-rejected' : 'link.tcp-blocked', {
          node: nodeName(to),
          nodes: [nodeName(from)],
          from: nodeName(from),
          to: nodeName(to),
          port,
          attempts: all.map(({ ip, result }) => ({ address: ip, result })),
          firewall: to === self ? firewall : peers.find(({ id }) => id === to)?.heartbeat?.firewall,
          since: warnings.get(key)?.warning.since ?? clock.wall(),
        });
        return [[key, { warning, link: first.link }] as const];
      },
    );
  }

  /** Detects the firewall whenever a lasting fault changes, so that a healthy node never runs nft. */
  function followTrouble(key: string): void {
    trouble.checks = key === '' ? 0 : trouble.checks + 1;
    if (key === '') {
      firewall = undefined;
      trouble.key = '';
    }
    if (trouble.checks < 2 || key === trouble.key) return;
    trouble.key = key;
    void deps.detectFirewall().then((found) => {
      firewall = found;
    });
  }

  function check(): NextRound {
    const all = deps.peers();
    const peers = all.filter(({ state }) => isHeard(state));
    probeAll(peers);
    const blocked = [...paths.values()].flatMap(
      ({ node, link, failures, result, rejections }): BlockedLink[] => [
        ...(failures >= FAILURES && result !== undefined ? [{ node, link, result, udp: false }] : []),
        ...(rejections >= FAILURES ? [{ node, link, result: 'rejected' as const, udp: true }] : []),
      ],
    );
    const found = new Map([
      ...warningsOf(self, blocked, peers),
      ...peers.flatMap(({ id, heartbeat }) => warningsOf(id, heartbeat?.blocked ?? [], peers)),
    ]);
    for (const [key, { warning, link }] of found)
      if (!warnings.has(key))
        deps.emit({ name: 'link.fault', message: warning.summary ?? '', data: { link } });
    for (const [key, { warning, link }] of warnings) {
      const message = `no longer detected: ${warning.summary}`;
      if (!found.has(key)) deps.emit({ name: 'link.ok', message, data: { link } });
    }
    warnings = found;
    const unheard = all.filter(({ links }) => links.every(({ up }) => !up)).map(({ id }) => id);
    followTrouble([...unheard, ...found.keys()].join());
    deps.announce({
      ...(blocked.length > 0 && { blocked }),
      ...(firewall !== undefined && { firewall }),
    });
    const isSuspected = [...paths.values()].some(({ failures, rejections }) => failures + rejections > 0);
    if (isSuspected || (trouble.checks > 0 && trouble.checks <= FAILURES)) next = CHECK_INTERVAL_MS;
    else next = found.size > 0 ? FAULT_INTERVAL_MS : undefined;
    return next;
  }

  return {
    ...task,
    follow: () => task.wake(CHECK_INTERVAL_MS),
    poll() {
      if (next === undefined && check() !== undefined) task.wake(next);
    },
    async refresh() {
      const tests = [...paths.values()].map(async (path) => {
        for (let attempt = 0; attempt < FAILURES; attempt++) {
          await probe(path, REQUESTED_TIMEOUT_MS);
          if (path.failures === 0 || path.failures >= FAILURES) break;
          if (attempt === 0 && !(await isHeardAgain(path))) break;
        }
      });
      await Promise.all(tests);
      if (tests.length > 0 && check() !== undefined) task.wake(next);
    },
    warnings: () => [...warnings.values()].map(({ warning }) => warning),
  };
}
