/**
 * Watches the migrations of which one node is lost but not fenced. Their outcome stays open until that node returns, so
 * nothing else monitors the guest. It normally keeps running, because the source aborts the migration or the target's
 * guard completes it (agents/vm/handover-guard.ts). Otherwise only the fence can restore it.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { MigrationRunnerDeps } from './migration-runner.ts';

type Deps = Pick<
  MigrationRunnerDeps,
  'clock' | 'perform' | 'members' | 'nodeName' | 'reportMigrationProgress'
>;

interface Watch {
  nextProbe: Millis;
  downSince: Millis | undefined;
  /** The guest has been found running on the target. */
  hasArrived: boolean;
}

const PROBE_MS: Millis = 5_000;
/** The guard gets its proof only when the source has freed the guest's memory, which takes about a second per GiB. */
const DOWN_MS: Millis = 60_000;

/** Returns a function that reports whether the guest has been down for long. Its calls drive the probes. */
export function watchOrphanedMigrations(deps: Deps): (service: string, entry: ServiceEntry) => boolean {
  const { clock, members, nodeName } = deps;
  const watches = new Map<string, Watch>();

  async function probe(service: string, watch: Watch, source: NodeId, target: NodeId): Promise<void> {
    const [member, absent] = members.has(source) ? [source, target] : [target, source];
    watch.nextProbe = Infinity;
    const found = await deps.perform(member, service, 'probe');
    // An operator may pause a guest that was found running on the absent target, so that result is final.
    if (found.kind !== 'done' || found.handover === undefined) watch.nextProbe = clock.now() + PROBE_MS;
    if (found.kind !== 'done') return;
    const place = member === source ? placeBySource(found) : placeByTarget(found, watch);
    watch.downSince = place === 'nowhere' ? (watch.downSince ?? clock.now()) : undefined;
    const fact = {
      source: `the guest is on ${nodeName(source)}`,
      target: `the guest is on ${nodeName(target)}`,
      unknown: 'the state of the guest is unknown',
      nowhere: 'the guest is not running',
    }[place];
    deps.reportMigrationProgress(service, `${fact}; waiting for picketd on ${nodeName(absent)}`);
  }

  return (service, { owner, migration }) => {
    if (migration === undefined || members.has(owner) === members.has(migration.to)) return false;
    const watch = watches.getOrInsertComputed(service, () => ({
      nextProbe: 0,
      downSince: undefined,
      hasArrived: false,
    }));
    if (clock.now() >= watch.nextProbe) void probe(service, watch, owner, migration.to);
    return watch.downSince !== undefined && clock.now() - watch.downSince >= DOWN_MS;
  };
}

type Found = Extract<Performed, { kind: 'done' }>;
type Place = 'source' | 'target' | 'unknown' | 'nowhere';

/** The source reports a handover only if the libvirt of an absent target shows the guest as running. */
function placeBySource({ state, handover, migrating, unresponsive }: Found): Place {
  if (state === 'running' || migrating) return 'source';
  if (handover !== undefined) return 'target';
  return unresponsive ? 'unknown' : 'nowhere';
}

function placeByTarget({ state, migrating, unresponsive }: Found, watch: Watch): Place {
  if (migrating) return 'source';
  if (unresponsive) return 'unknown';
  if (state === 'stopped') return watch.hasArrived ? 'nowhere' : 'source';
  watch.hasArrived ||= state === 'running';
  return state === 'running' ? 'target' : 'nowhere';
}
