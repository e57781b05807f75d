/** Reads the coordinator's reasons for its delays. It ranks every waiting service, which is slow in a large cluster. */
import { mapInSlices } from '#src/base/time-slices.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { Delay, Observations } from '#src/cluster/reporter/view.ts';
import type { Left } from '#src/cluster/services/drain.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

/** Each instance serves one observation. */
export interface PlacementView {
  /** Does the slow work in slices, so that `read` has to rank only the services that have changed since. */
  prepare(): Promise<void>;
  read(): Observations['placement'];
}

export function placementView(
  { clock, config }: Pick<NodeContext, 'clock' | 'config'>,
  { services, drain }: Coordinator,
): PlacementView {
  const ranked = new Map<string, { readonly entry: ServiceEntry | undefined; readonly delay: Delay }>();
  const drains = new Map<NodeId, Left>();

  function delayOf(id: string): Delay {
    const [known, entry] = [ranked.get(id), services.entry(id)];
    if (known !== undefined && known.entry === entry) return known.delay;
    const [stop, unplaced] = [services.stopWaits(id), services.unplaced(id)];
    if (unplaced === undefined) return { stop };
    const delay = {
      stop,
      unplaced,
      nextTry: services.nextTry(id),
      keptByStandby: services.keptByStandby(id),
    };
    ranked.set(id, { entry, delay });
    return delay;
  }

  /** A service that is started or disabled waits for neither a node nor an operation. */
  const pending = () => services.index.where((one) => one.state !== 'started' && one.state !== 'disabled');

  return {
    async prepare() {
      await mapInSlices(clock, pending(), ({ id }) => delayOf(id));
      await mapInSlices(clock, config().nodes, ({ id }) => drains.set(id, drain.left(id)));
    },
    read: () => ({
      delays: new Map(pending().map(({ id }) => [id, delayOf(id)])),
      left: new Map(config().nodes.map(({ id }) => [id, drains.get(id) ?? drain.left(id)])),
    }),
  };
}
