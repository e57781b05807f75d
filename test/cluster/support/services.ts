/** The service controller with simulated nodes that execute every command. */
import { pause } from '#src/base/ports.ts';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import { createServiceController, type ServiceController } from '#src/cluster/services/controller.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { Ledger } from '#src/membership/types.ts';
import { createClock, createTimeline, type Timeline } from '#src/sim/clock.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { ledgerOf } from '#test/membership/support/samples.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { UNHINDERED } from './unhindered.ts';

export interface ServicesPlan {
  readonly nodes: number;
  readonly services: readonly (Partial<ServiceConfig> & { readonly name: string })[];
  readonly domains?: ClusterConfig['domains'];
  /** Nodes that are not members. */
  readonly missing?: readonly number[];
  /** Nodes whose checks predict that a start would fail. */
  readonly unfit?: readonly number[];
  /** Whether an operation succeeds. */
  readonly succeeds?: (operation: string, service: string, node: number) => boolean;
  /** Whether the services contain guests. */
  readonly guests?: boolean;
  /** Replaces a node's answer. The operation then has no effect. */
  readonly answer?: (operation: string, node: number) => Performed | undefined;
  /** The ledger that an earlier coordinator has left. */
  readonly ledger?: Ledger;
  /** The duration of an operation, in ms. */
  readonly takes?: () => number;
}

export interface Bench {
  readonly controller: ServiceController;
  readonly timeline: Timeline;
  /** `start service:web@2`, in the order in which they reached the nodes. */
  readonly orders: readonly string[];
  /** Nodes that fail the check `br0`, and nodes that are leaving. */
  readonly unhealthy: Set<number>;
  readonly leaving: Set<number>;
  /** Nodes on which the storage of all services hangs. */
  readonly hung: Set<number>;
  /** The nodes on which the service is actually running. */
  runs(service: string): readonly number[];
  /** Advances time by `ms`, or until the cluster is idle. */
  pass(ms?: number): Promise<void>;
  /** The started services and their nodes, in file order: `web@1 db@2`. */
  where(): string;
}

/** `observe` is called when an operation begins to take effect. */
export function bench(
  plan: ServicesPlan,
  observe: (operation: string, service: string, node: number, bench: Bench) => void = () => {},
): Bench {
  const timeline = createTimeline();
  const config = clusterConfig({
    nodes: plan.nodes,
    services: plan.services,
    ...(plan.domains && { domains: plan.domains }),
  });
  const clock = createClock(timeline, NOW, { over: false });
  const orders: string[] = [];
  const running = new Map<string, Set<number>>();
  const hung = new Set<number>();
  const unhealthy = new Set<number>();
  const leaving = new Set<number>();
  const runs = (service: string): readonly number[] => [...(running.get(service) ?? [])];
  const succeeds = plan.succeeds ?? (() => true);
  const isIn = (id: number): boolean => plan.missing?.includes(id) !== true;

  /** The last operation of each service on each node. Operations are serialized, and a stop cancels a start. */
  const last = new Map<string, { readonly kind: string; readonly done: Promise<void>; cancelled: boolean }>();

  async function perform(node: number, service: string, operation: Operation): Promise<Performed> {
    const key = `${service}@${node}`;
    orders.push(`${operation} ${key}`);
    const answer = plan.answer?.(operation, node);
    if (answer !== undefined) return pause(clock, 10).then(() => answer);
    const before = last.get(key);
    if (operation === 'stop' && before?.kind === 'start') before.cancelled = true;
    const { promise, resolve } = Promise.withResolvers<void>();
    const mine = { kind: operation, done: promise, cancelled: false };
    last.set(key, mine);
    await before?.done;
    const there = running.get(service) ?? new Set();
    running.set(service, there);
    if (!mine.cancelled) observe(operation, service, node, result);
    await pause(clock, plan.takes?.() ?? 10);
    const ok = !mine.cancelled && succeeds(operation, service, node);
    if (operation === 'start' && ok) there.add(node);
    if (operation === 'stop' && ok) there.delete(node);
    resolve();
    const state = there.has(node) ? 'running' : 'stopped';
    return { kind: 'done', ok, reason: ok ? '' : 'it was told to fail', state };
  }

  const controller = createServiceController({
    memory: () => undefined,
    awaitsMemory: () => false,
    ...UNHINDERED,
    ...(plan.guests && { canMoveExternally: () => true }),
    config: () => config,
    ledger: plan.ledger ?? ledgerOf(),
    submit: async () => true,
    perform,
    startsBlocked: () => undefined,
    doubts: [],
    nodes: () => config.nodes,
    members: new Set(config.nodes.map(({ id }) => id).filter(isIn)),
    memberSince: new Map(config.nodes.map(({ id }) => [id, NOW - 3_600_000])),
    leaving: () => leaving,
    unhealthy: (node, check) =>
      unhealthy.has(node) ? { words: `health check ${check}: no carrier`, known: true } : undefined,
    isUnfit: (node) => plan.unfit?.includes(node) === true,
    storageFault: (node) => (hung.has(node) ? '/nas does not respond' : undefined),
    clock,
    log: SILENT,
    changed: () => {},
  });
  const result: Bench = {
    controller,
    timeline,
    orders,
    unhealthy,
    hung,
    leaving,
    runs,
    pass: (ms = 5_000) => timeline.run(ms, () => {}),
    where: () =>
      config.services
        .flatMap(({ id, name }) => {
          const entry = controller.entry(id);
          return entry?.state === 'started' ? [`${name}@${entry.owner}`] : [];
        })
        .join(' '),
  };
  return result;
}
