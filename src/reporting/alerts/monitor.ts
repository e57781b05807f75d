/**
 * Sends alerts and pings. Every node evaluates its status and shares its problems with the other members. The member with
 * the lowest ID sends, and the next one takes over if that fails. A node without a view acts alone.
 */
import type { Millis } from '#src/base/ports.ts';
import type { AlertReport, Problem } from '#src/cluster/base/alert-report.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { targetName } from '#src/config/alert-targets.ts';
import { targetsOf } from '#src/config/alerts.ts';
import type { AlertTarget, PingTarget } from '#src/config/model.ts';
import type { Part, PartContext } from '../part.ts';
import { deliver, ping } from './channels/deliver.ts';
import type { ChannelFailure } from './channels/transport.ts';
import { createMembers } from './members.ts';
import { createObserver, type Observation } from './observer.ts';
import { createPinger, type Pinger } from './pinger.ts';
import { createRecipient, type Recipient } from './recipient.ts';
import { ROUND_MS } from './settling.ts';
import { createAlertStore } from './store.ts';

/** A restarted part only listens for this many rounds, because a peer may have sent alerts in its absence. */
const QUIET_ROUNDS = 2;

export function createAlertMonitor(deps: PartContext): Part<'alerts'> {
  const { clock, config, ports } = deps;
  const store = createAlertStore(deps);
  const observer = createObserver(deps, store, () => isLoaded);
  const members = createMembers(deps);
  const loop = createLoop(clock, round, ROUND_MS);
  /** The keys include all settings, so a corrected target is tried again immediately. */
  let recipients = new Map<string, Recipient>();
  let pingers = new Map<string, Pinger>();
  let own: readonly Problem[] = [];
  let isStarted = false;
  let isLoading = false;
  let isLoaded = false;
  const hasRun = deps.memo<true>('hasRun');
  let quietRounds = hasRun.get() ? QUIET_ROUNDS : 0;
  hasRun.set(true);

  /** A cluster without targets has no timer and reads no file. */
  function follow(): void {
    if (!isStarted || isLoading || targetsOf(config()).length === 0) return;
    isLoading = true;
    void store.load().then(() => {
      isLoaded = true;
      observer.follow();
      loop.start();
    });
  }

  function failures(): readonly (readonly [AlertTarget | PingTarget, ChannelFailure])[] {
    return targetsOf(config()).flatMap((target) => {
      const failure = (target.kind === 'ping' ? pingers : recipients).get(JSON.stringify(target))?.failure();
      return failure === undefined ? [] : [[target, failure] as const];
    });
  }

  function report(): AlertReport {
    const causes = failures().map(([{ name }, { message }]) => [name, message] as const);
    return { problems: own, announced: store.all(), failures: Object.fromEntries(causes) };
  }

  function share(): void {
    if (!loop.stopped.aborted) members.share(report());
  }

  function round(): Millis {
    const { alerts = [], pings = [] } = config();
    recipients = retained(recipients, alerts, () =>
      createRecipient({ ...deps, store, attempted: share, deliver: (...what) => deliver(ports, ...what) }),
    );
    pingers = retained(pingers, pings, () =>
      createPinger({ ...deps, ping: (target) => ping(ports, target) }),
    );
    if (alerts.length + pings.length === 0) return ROUND_MS;
    const observation = observer.observe();
    own = observation.problems;
    if (quietRounds-- <= 0) send(observation);
    share();
    return ROUND_MS;
  }

  function send(observation: Observation): void {
    const { alerts = [], pings = [] } = config();
    const peers = members.reports();
    const all = {
      ...observation,
      peers,
      problems: distinct([...own, ...peers.flatMap((one) => one.problems)]),
    };
    for (const target of alerts) recipients.get(JSON.stringify(target))?.round(target, all);
    const reports = [report(), ...peers];
    const stuck = alerts.filter(({ name }) => reports.every((one) => Object.hasOwn(one.failures, name)));
    const isMute =
      stuck.length > 0 && alerts.every((one) => stuck.includes(one) || one.severity === 'critical');
    for (const target of pings) pingers.get(JSON.stringify(target))?.round(target, all, isMute);
  }

  return {
    start() {
      isStarted = true;
      follow();
    },
    reloaded: follow,
    follow: observer.follow,
    peerCrashed: observer.peerCrashed,
    methods: {
      alerts(received, { from }) {
        members.receive(from, received);
        store.merge(received.announced);
        return {};
      },
    },
    warnings: () =>
      failures().map(([target, { message, remedy }]) =>
        condition('alert.failed', {
          node: deps.nodeName(deps.self),
          resource: target.name,
          target: targetName(target),
          cause: message,
          remedy,
        }),
      ),
    stop: loop.stop,
  };
}

function retained<T>(
  before: ReadonlyMap<string, T>,
  targets: readonly object[],
  create: () => T,
): Map<string, T> {
  const keys = targets.map((target) => JSON.stringify(target));
  return new Map(keys.map((key) => [key, before.get(key) ?? create()]));
}

/** Several members report most problems. A problem is settled if it has settled on any of them. */
function distinct(problems: readonly Problem[]): readonly Problem[] {
  return [...Map.groupBy(problems, ({ id }) => id).values()].flatMap(
    (same) => same.find(({ isSettled }) => isSettled) ?? same[0] ?? [],
  );
}
