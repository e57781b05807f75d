/** The results of the trial starts, for the status of a service. */
import type { ServiceStatus } from '#src/api/types/status.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { networksOf } from '#src/cluster/ledger/network-records.ts';
import { type GuestTrial, trialsOf } from '#src/cluster/ledger/trial-records.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

/** Reads the ledger once for all services. */
export function trialsField(
  config: ClusterConfig,
  ledger: Ledger,
  view: View | undefined,
): (service: ServiceStatus) => Pick<ServiceStatus, 'trials'> {
  const guests = guestsOf(config);
  const all = [...clusterTrials(ledger, view)].flatMap(([id, trials]) => {
    const node = nameOfNode(config.nodes, id);
    const boot = view?.members.find((one) => one.id === id)?.incarnation.boot;
    const findings = fitnessOf(ledger, id, boot);
    return trials.map(({ guest, state, at, omitted: parts = [], why: given }) => {
      const service = guests.get(guest)?.service ?? '';
      const why = state === 'failed' || state === 'unknown' ? findings[service]?.[0]?.cause : given;
      const networks = networksOf(healthRecord(ledger, id), boot, service).flatMap(({ name, unchecked }) =>
        unchecked === undefined ? [] : `the traffic through ${name} (${unchecked})`,
      );
      const omitted = [...parts, ...networks];
      const trial = {
        node,
        guest,
        state,
        ...(at !== undefined && { at }),
        ...(why !== undefined && { why }),
        ...(omitted.length > 0 && { omitted }),
      };
      return { service, trial };
    });
  });
  const byService = Map.groupBy(all, ({ service }) => service);
  return ({ id, owner }) => {
    const trials = (byService.get(id) ?? []).flatMap(({ trial }) => (trial.node === owner ? [] : trial));
    return trials.length === 0 ? {} : { trials };
  };
}

/** The results of each member. */
export function clusterTrials(
  ledger: Ledger,
  view: View | undefined,
): ReadonlyMap<NodeId, readonly GuestTrial[]> {
  return new Map(view?.members.map((member) => [member.id, trialsOf(ledger, member) ?? []]));
}
