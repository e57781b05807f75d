/** Answers orders for the instances (`instances="all"`) of other nodes: they are stopped here, without a look. */
import type { LocalServices } from './local-types.ts';

/** `isElsewhere`: the service can run only on another node. */
export function withoutOthersInstances(
  local: LocalServices,
  isElsewhere: (service: string) => boolean,
): LocalServices {
  const stopped = { state: 'stopped', reason: '' } as const;
  const reason = 'this instance belongs to another node';
  const refused = { ok: false, reason, stopNeeded: false, dropped: false } as const;
  return {
    ...local,
    start: async (id) => (isElsewhere(id) ? refused : local.start(id)),
    stop: async (id) => (isElsewhere(id) ? { ok: true } : local.stop(id)),
    probeAsOrdered: async (id) => (isElsewhere(id) ? stopped : local.probeAsOrdered(id)),
    locate: async (id, target) => (isElsewhere(id) ? stopped : local.locate(id, target)),
    probe: async (id) => (isElsewhere(id) ? stopped : local.probe(id)),
    findStrays: async (id) => (isElsewhere(id) ? [] : local.findStrays(id)),
    localState: (id) => (isElsewhere(id) ? 'stopped' : local.localState(id)),
  };
}
