/**
 * Probes this node for services that it does not own, and reports any that it finds to the
 * coordinator. The coordinator does not act on the report alone, but probes the service again first (order-runner.ts).
 */
import type { StrayCopy } from '#src/api/types/doctor.ts';
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import { forEachLimited } from '#src/base/queue.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { createSlots } from '#src/resources/node/slots.ts';
import { isSettledWithout } from '#src/resources/rules/service-record.ts';

export interface StrayWatchDeps extends Pick<NodeContext, 'self' | 'clock' | 'sendReport'> {
  readonly services: () => readonly ServiceConfig[];
  readonly agreement: () => Pick<Agreement, 'ledger' | 'activeView'>;
  readonly local: Pick<LocalServices, 'findStrays'>;
  /** Whether a configuration change is about to move a resource from another service to this one. */
  readonly isHeldBack: (service: string) => boolean;
}

export interface StrayWatch {
  /** Call this every TURN_MS. The probes of one turn share a wakeup, which costs more than the probe of a guest. */
  probeDue(): void;
  /** Probes all services now without reporting to the coordinator. Returns what was found within the time limit. */
  scan(limit: Millis): Promise<{ readonly strays: readonly StrayCopy[]; readonly isComplete: boolean }>;
  stop(): void;
}

export const TURN_MS: Millis = 10_000;
/** The number of turns in which each service is probed once. */
const TURNS = 3;
/** With many services a round takes longer instead of creating more load. */
const MAX_PER_TURN = 20;
const MAX_PARALLEL = 4;

/** The report uses a key in place of the service id. */
export const STRAY_PREFIX = 'stray:';

export function createStrayWatch(deps: StrayWatchDeps): StrayWatch {
  const { clock } = deps;
  const stopped = new AbortController();
  const slots = createSlots(() => MAX_PARALLEL);
  const inProgress = new Set<string>();
  /** The probes that are due, times TURNS. */
  let owed = 0;
  let next = 0;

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

  async function check(service: string): Promise<void> {
    const resources = await find(service);
    const epoch = deps.agreement().activeView?.epoch;
    if (resources.length === 0 || epoch === undefined) return;
    const reason = resources.join(', ');
    await deps.sendReport({
      type: 'report',
      epoch,
      service: STRAY_PREFIX + service,
      resource: '',
      reason,
    });
  }

  return {
    probeDue() {
      const services = deps.services();
      owed += Math.min(services.length, TURNS * MAX_PER_TURN);
      for (; owed >= TURNS && services.length > 0; owed -= TURNS) {
        const { id } = services[next++ % services.length] as ServiceConfig;
        if (inProgress.has(id)) continue;
        inProgress.add(id);
        // A few hung probes do not block the rest, and the limit keeps them from piling up.
        void slots
          .acquire()
          .then((release) => check(id).finally(release))
          .finally(() => inProgress.delete(id));
      }
    },
    async scan(limit) {
      const found: StrayCopy[] = [];
      const over = new AbortController();
      const scanned = forEachLimited(deps.services(), MAX_PARALLEL, async ({ id }) => {
        if (over.signal.aborted) return;
        const resources = await find(id);
        if (resources.length > 0) found.push({ service: id, resources });
      });
      const isComplete = (await waitAtMost(clock, limit, scanned)) !== undefined;
      over.abort();
      return { strays: [...found], isComplete };
    },
    stop: () => stopped.abort(),
  };
}
