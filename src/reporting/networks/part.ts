/**
 * The reporting part that sends probes through the guests' networks. While the probes pass, the nodes exchange nothing
 * else. Otherwise they compare their observations over the cluster's links, and cluster/health/uplink-watch.ts gets the result.
 */
import { sameJson } from '#src/base/json.ts';
import type { Millis, Taps } from '#src/base/ports.ts';
import { createTask } from '#src/cluster/base/monitor.ts';
import type { ProbeFinding, ProbeReport } from '#src/cluster/base/probe-report.ts';
import { healthRecord, type NetworkState } from '#src/cluster/ledger/health-records.ts';
import { lacksCarrier, skipsProbes } from '#src/cluster/ledger/network-records.ts';
import type { NodeId } from '#src/membership/types.ts';
import { probeAddress } from '#src/wire/probe-frames.ts';
import type { Part, PartContext } from '../part.ts';
import { dropsEverything } from './firewall.ts';
import { createGuestPortWatch } from './guest-ports.ts';
import { neighborsOf } from './neighbors.ts';
import { createProbedNetwork, type ProbedNetwork } from './network.ts';
import { loadProvenPaths, type ProvenPaths } from './proven-paths.ts';

/** This equals the interval of the other timers, so that one update of the core's state serves them all. */
const ROUND_MS: Millis = 5_000;
/** A new port is tested quickly, because guests may be about to return to a host that has rebooted. */
const QUICK_ROUND_MS: Millis = 1_000;
const QUICK_ROUNDS = 10;
/** A path that has never worked may stay that way, so the nodes compare their observations only once a minute. */
const UNPROVEN_ROUNDS = 12;
/** A verdict takes about half as many rounds. There is none at all if the peer sends no probes. */
const PENDING_ROUNDS = 40;
const PENDING = { kind: 'pending', why: '' } as const;

export function createNetworkProbes(context: PartContext): Part<'networks'> {
  const { self, config, ports, state, networkProbes: host } = context;
  const networks = new Map<string, ProbedNetwork>();
  const reports = new Map<NodeId, ProbeReport>();
  const asking = new Set<NodeId>();
  const published = context.memo<readonly ProbeFinding[]>('findings');
  let key = '';
  let round = 0;
  let quickUntil = 0;
  let roundsWithPeers = 0;
  let stored: ProvenPaths | undefined;

  const report = (): ProbeReport => ({
    key,
    round,
    ports: [...networks.values()].flatMap((network) => network.prober()?.report() ?? []),
  });
  const methods: Part<'networks'>['methods'] = {
    'network-probes'(theirs, { from }) {
      reports.set(from.id, theirs);
      return report();
    },
  };
  if (host === undefined) return { methods };

  const guestPorts = createGuestPortWatch(context);
  const loop = createTask(context.clock, async () => {
    stored ??= await loadProvenPaths(ports.files, host.provenPath);
    stored.forget((name) => skipsProbes(config(), name));
    const peers = state.view?.members.flatMap(({ id }) => (id === self ? [] : id)) ?? [];
    for (const node of reports.keys()) if (!peers.includes(node)) reports.delete(node);
    if (peers.length > 0) roundsWithPeers += 1;
    await probeAll(host.taps, stored);
    for (const node of peers) if (needsReport(node, stored)) void compareWith(node);
    publish();
    guestPorts.check([...networks.values()].flatMap((network) => network.guestPorts()));
    if (networks.size === 0) return undefined;
    return round < quickUntil ? QUICK_ROUND_MS : ROUND_MS;
  });

  function create(name: string, taps: Taps, proven: ProvenPaths): ProbedNetwork {
    key ||= Buffer.from(ports.random.bytes(32)).toString('hex');
    // Two clusters on one network may have the same name.
    const ip = config().nodes.find(({ id }) => id === self)?.addresses[0]?.ip ?? '';
    return createProbedNetwork(
      {
        ...context,
        name,
        key,
        taps,
        proven,
        mac: probeAddress(config().name, context.nodeName(self), ip, name),
        stopped: loop.stopped,
        neighbors: () => neighborsOf(ports.files, config(), self, name),
        dropsEverything: () => dropsEverything(ports, name),
        connected() {
          quickUntil = round + QUICK_ROUNDS;
        },
      },
      published.get()?.find((one) => one.name === name && one.kind !== 'pending'),
    );
  }

  /** The record may be that of the previous boot, which lets the probes begin before the node has joined. */
  function wantedNetworks(): readonly NetworkState[] {
    const used = config().nodes.length > 1 ? healthRecord(context.ledger(), self)?.networks : undefined;
    return used?.filter(({ name }) => !skipsProbes(config(), name)) ?? [];
  }

  async function probeAll(taps: Taps, proven: ProvenPaths): Promise<void> {
    const wanted = wantedNetworks();
    for (const [name, network] of networks) {
      if (wanted.some((one) => one.name === name)) continue;
      network.close();
      networks.delete(name);
    }
    round += 1;
    for (const one of wanted) {
      const network = networks.getOrInsertComputed(one.name, () => create(one.name, taps, proven));
      // The port would give carrier to a bridge that otherwise has none.
      if (lacksCarrier(one) || loop.stopped.aborted) network.close();
      else await network.probe(round, reports);
    }
  }

  function needsReport(node: NodeId, proven: ProvenPaths): boolean {
    const isDue = round < quickUntil || round % UNPROVEN_ROUNDS === 0;
    return [...networks].some(
      ([name, network]) =>
        network.prober()?.passes(node) === false && (isDue || proven.of(name).includes(node)),
    );
  }

  async function compareWith(node: NodeId): Promise<void> {
    if (asking.has(node)) return;
    asking.add(node);
    const reply = await context.rpc().ask(node, 'network-probes', report());
    asking.delete(node);
    if (!(reply instanceof Error)) reports.set(node, reply);
  }

  function publish(): void {
    const findings = [...networks].flatMap(([name, network]) => {
      const isPending = !network.hasPassed() && roundsWithPeers < PENDING_ROUNDS;
      const verdict = network.verdict() ?? (isPending ? PENDING : undefined);
      return verdict === undefined ? [] : { name, ...verdict };
    });
    const hasChanged = !sameJson(findings, published.get() ?? []);
    if (hasChanged) published.set(findings);
    // The core discards a fault that is not repeated.
    if (hasChanged || findings.some(({ kind }) => kind !== 'unchecked'))
      void context.core.publishProbes(findings);
  }

  return {
    methods,
    warnings: guestPorts.warnings,
    start: loop.start,
    reloaded: loop.resume,
    follow() {
      if (wantedNetworks().length > 0) loop.resume();
    },
    stop() {
      loop.stop();
      for (const network of networks.values()) network.close();
    },
  };
}
