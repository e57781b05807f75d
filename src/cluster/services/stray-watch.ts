/**
 * Probes this node for services that it does not own, one service at a time, and reports any that it finds to the
 * coordinator. The coordinator does not act on the report alone, but probes the service again first (order-runner.ts).
 */
import type { StrayCopy } from '#src/api/types/doctor.ts';
import { type Clock, type Millis, pause, waitAtMost } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { isSettledWithout } from '#src/resources/rules/service-record.ts';

export interface StrayWatchDeps {
  readonly self: NodeId;
  readonly services: () => readonly ServiceConfig[];
  readonly agreement: () => Pick<Agreement, 'ledger' | 'activeView'>;
  readonly local: Pick<LocalServices, 'findStrays'>;
  /** Whether a configuration change is about to move a resource from another service to this one. */
  readonly isHeldBack: (service: string) => boolean;
  readonly sendReport: ClusterRpc['sendReport'];
  readonly clock: Clock;
}

export interface StrayWatch {
  start(): void;
  /** Probes all services now without reporting to the coordinator. Returns what was found within the time limit. */
  scan(limit: Millis): Promise<{ readonly strays: readonly StrayCopy[]; readonly isComplete: boolean }>;
  stop(): void;
}

const ROUND_MS: Millis = 30_000;
/** With many services a round takes longer instead of creating more load. */
const SHORTEST_PAUSE_MS: Millis = 500;
const MAX_PARALLEL = 4;

/** The report uses a key in place of the service id. */
export const STRAY_PREFIX = 'stray:';

export function createStrayWatch(deps: StrayWatchDeps): StrayWatch {
  const { clock } = deps;
  const stopped = new AbortController();

  function isWatched(service: string): boolean {
    const { ledger, activeView } = deps.agreement();
    const entry = serviceEntry(ledger, service);
    if (stopped.signal.aborted || activeView === undefined || entry === undefined) return false;
    return isSettledWithout(entry, deps.self) && !isUnmanaged(ledger, service) && !deps.isHeldBack(service);
  }

  async function find(service: string): Promise<readonly string[]> {
    const resources = isWatched(service) ? await deps.local.findStrays(service) : [];
    return resources.length > 0 && isWatched(service) ? resources : [];
  }

  async function check(service: ServiceConfig): Promise<void> {
    const resources = await find(service.id);
    const epoch = deps.agreement().activeView?.epoch;
    if (resources.length === 0 || epoch === undefined) return;
    const reason = resources.join(', ');
    await deps.sendReport({
      type: 'report',
      epoch,
      service: STRAY_PREFIX + service.id,
      resource: '',
      reason,
    });
  }

  async function run(): Promise<void> {
    const inProgress = new Set<string>();
    for (let turn = 0; !stopped.signal.aborted; turn += 1) {
      const count = Math.max(deps.services().length, 1);
      await pause(clock, Math.max(ROUND_MS / count, SHORTEST_PAUSE_MS), stopped.signal);
      const service = deps.services()[turn % count];
      // A few hung probes do not block the rest, and the limit keeps them from piling up.
      if (service === undefined || inProgress.has(service.id) || inProgress.size >= MAX_PARALLEL) continue;
      inProgress.add(service.id);
      void check(service).finally(() => inProgress.delete(service.id));
    }
  }

  return {
    start: () => void run(),
    async scan(limit) {
      const found: StrayCopy[] = [];
      const queue = deps.services().values();
      const over = new AbortController();
      const workers = Array.from({ length: MAX_PARALLEL }, async () => {
        for (const { id } of queue) {
          if (over.signal.aborted) return;
          const resources = await find(id);
          if (resources.length > 0) found.push({ service: id, resources });
        }
      });
      const isComplete = (await waitAtMost(clock, limit, Promise.all(workers))) !== undefined;
      over.abort();
      return { strays: [...found], isComplete };
    },
    stop: () => stopped.abort(),
  };
}
