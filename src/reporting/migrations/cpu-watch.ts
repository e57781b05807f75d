/**
 * Predicts, for plans and the status, which guests on this node would lose CPU features in a live migration. The migration
 * itself is refused by libvirt or by agents/vm/cpu-check.ts, so an outdated prediction cannot crash a guest.
 */
import type { Millis } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import type { MigrationFault } from '#src/cluster/base/call-schemas.ts';
import { createTask, type Monitor, onGrid } from '#src/cluster/base/monitor.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { isTakingOver } from '#src/cluster/ledger/takeover.ts';
import { commonCpuRemedy, lacksFeatures, restartRemedy } from '#src/conditions/cpu-text.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { ignoredFeatures, isPassthrough, lostFeatures, queryHostCpu } from '#src/libvirt/cpu-features.ts';
import { memoizedVirsh } from '#src/libvirt/memoized-virsh.ts';
import { type CpuNotes, cpuOfLive, type RunningCpu } from '#src/libvirt/running-cpu.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import type { NodeId } from '#src/membership/types.ts';
import { STEP_MS } from '../part.ts';
import type { Candidate, MigrationWatchDeps } from './migration-watch.ts';

export interface CpuWatchDeps
  extends Pick<MigrationWatchDeps, 'self' | 'clock' | 'config' | 'ledger' | 'nodeName' | 'routes'> {
  readonly notes: CpuNotes;
  /** The XML of a guest that is running here. */
  readonly live: (guest: string) => string | undefined;
  readonly candidates: () => readonly Candidate[];
  readonly localUri: (guest: ResourceConfig) => Promise<string>;
  readonly virshAt: (uri: string) => Virsh;
}

export interface CpuWatch
  extends Required<Pick<Monitor, 'start' | 'follow' | 'reloaded' | 'warnings' | 'stop'>> {
  /** Compares the CPUs now. Never rejects. */
  refresh(): Promise<void>;
  faults(): readonly MigrationFault[];
  /** The migrations that would succeed, with the reason why their guests could not return. */
  oneWay(): readonly MigrationFault[];
}

interface Difference {
  readonly service: string;
  readonly guest: string;
  readonly to: NodeId;
  readonly lost: readonly string[];
  readonly gained: readonly string[];
}

const INTERVAL_MS: Millis = 5 * 60_000;
const RETRY_MS: Millis = 60_000;

export function createCpuWatch(deps: CpuWatchDeps): CpuWatch {
  const { self, clock, config, nodeName } = deps;
  const queue = createQueue();
  let differences: readonly Difference[] = [];
  let compared = '';
  let dueAt: Millis = 0;
  const task = createTask(onGrid(clock, STEP_MS), async () => {
    const isChanged = situation() !== compared && !isTakingOver(deps.ledger(), config(), self);
    if (isChanged || clock.now() >= dueAt) await queue(compareAll);
    return dueAt - clock.now();
  });

  function residents(): readonly KeptGuest[] {
    return [...guestsOf(config()).values()].filter(({ service, resource }) => {
      const entry = serviceEntry(deps.ledger(), service);
      const isHere = entry?.owner === self && ['started', 'migrating', 'checking'].includes(entry.state);
      return isHere && deps.live(resource.name) !== undefined;
    });
  }

  /** Changes when a guest starts or arrives here, and when a node joins. */
  function situation(): string {
    const guests = residents().map(({ service }) => [service, serviceEntry(deps.ledger(), service)?.since]);
    return JSON.stringify([guests, [...new Set(deps.candidates().map(({ to }) => to))]]);
  }

  /** Undefined if there is no result. */
  async function compare(
    { domain, host }: RunningCpu,
    { service, resource, to, failedUris }: Candidate,
    virshAt: CpuWatchDeps['virshAt'],
  ): Promise<Difference | undefined> {
    const node = config().nodes.find(({ id }) => id === to);
    // sshd penalizes a client whose logins keep failing.
    const uri =
      node && (await deps.routes(resource, node, config())).find((one) => !failedUris.has(one.uri))?.uri;
    if (uri === undefined) return undefined;
    const ignored = ignoredFeatures(resource.attributes);
    const there = await queryHostCpu(virshAt(uri), domain);
    const lost = await lostFeatures(domain, host, there, ignored);
    if (lost instanceof Error) return undefined;
    const gained =
      isPassthrough(domain) && lost.length === 0
        ? await lostFeatures(domain, there, await queryHostCpu(host.virsh, domain), ignored)
        : [];
    return { service, guest: resource.name, to, lost, gained: gained instanceof Error ? [] : gained };
  }

  async function compareAll(): Promise<void> {
    compared = situation();
    dueAt = clock.now() + INTERVAL_MS;
    const clients = new Map<string, Virsh>();
    function virshAt(uri: string): Virsh {
      return clients.getOrInsertComputed(uri, () => memoizedVirsh(deps.virshAt(uri)));
    }
    const candidates = deps.candidates();
    const results = residents().map(async ({ service, resource }) => {
      // A guest without a target is queried too, so that its CPU is noted before the next update.
      const own = await cpuOfLive(
        deps.notes,
        virshAt(await deps.localUri(resource)),
        resource.name,
        deps.live(resource.name) ?? '',
      );
      if (own === undefined) return [];
      const found: Difference[] = [];
      for (const candidate of candidates.filter((one) => one.service === service)) {
        const result = own instanceof Error ? undefined : await compare(own, candidate, virshAt);
        if (result === undefined) dueAt = Math.min(dueAt, clock.now() + RETRY_MS);
        const known = result ?? differences.find((one) => one.service === service && one.to === candidate.to);
        if (known !== undefined) found.push(known);
      }
      return found;
    });
    differences = (await Promise.all(results)).flat();
    task.wake(dueAt - clock.now());
  }

  /** Combines the guests that differ from one target in the same features. */
  function grouped(kind: 'lost' | 'gained'): readonly (Difference & { readonly services: string[] })[] {
    const current = differences.filter(
      (one) => one[kind].length > 0 && serviceEntry(deps.ledger(), one.service)?.owner === self,
    );
    return [...Map.groupBy(current, (one) => [one.to, ...one[kind]].join(' ')).values()].flatMap((same) =>
      same.slice(0, 1).map((first) => ({ ...first, services: same.map(({ service }) => service) })),
    );
  }

  return {
    start: task.start,
    follow: task.wake,
    stop: task.stop,
    reloaded() {
      dueAt = 0;
      task.wake();
    },
    refresh: () => queue(compareAll),
    faults: () =>
      differences
        .filter(({ lost }) => lost.length > 0)
        .map(({ to, service, lost }) => ({
          to,
          services: [service],
          cause: lacksFeatures(nodeName(to), lost),
          fix: restartRemedy(service, nodeName(to)),
          isConnected: true,
        })),
    oneWay: () =>
      grouped('gained').map(({ to, services, guest, gained }) => ({
        to,
        services,
        cause: lacksFeatures(nodeName(self), gained),
        fix: commonCpuRemedy(guest),
      })),
    warnings: () =>
      grouped('lost').map(({ to, services, guest, lost }) =>
        condition('migration.cpu-differs', {
          node: nodeName(self),
          target: nodeName(to),
          guests: services,
          guest,
          features: lost,
        }),
      ),
  };
}
