/** Gets this node ready for a takeover while a peer is only late: what is done by then does not count when that is dead. */
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { rehearseFence } from '#src/fencing/rehearsal.ts';
import type { Clock, Commands, Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { step } from '#src/resources/rules/service-machine.ts';

export interface Takeover {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly view: View;
  readonly peer: NodeId;
}

interface TakeoverPorts {
  readonly commands: Pick<Commands, 'prepare'>;
  readonly clock: Clock;
}

/** Programs of a fence: pings, the order, the readings, and the order to power on. */
const FOR_THE_FENCE = 8;
/** Time from the verdict within which nearly every fence is over. */
const FENCE_MS: Millis = 60_000;
/** Services whose steps are played: heartbeats wait meanwhile. */
const MOST_PLAYED = 30;

/** Has a process made for each resource that this node may have to start, and plays what will be decided. Changes nothing. */
export async function prepareTakeover({ commands, clock }: TakeoverPorts, takeover: Takeover): Promise<void> {
  const { config, ledger, view, peer } = takeover;
  if (commands.prepare === undefined || !view.members.some(({ id }) => id === peer)) return;
  const carried = config.services.filter(({ id }) => serviceEntry(ledger, id)?.owner === peer);
  const share = Math.ceil(carried.flatMap(startOrder).length / (view.members.length - 1));
  void commands.prepare(FOR_THE_FENCE + share, config.heartbeat.deadtime + FENCE_MS);
  await rehearseFence(clock);
  for (const service of carried.slice(0, MOST_PLAYED)) rehearseStart(service, takeover, clock.wall());
}

/** The steps are pure, and what comes of them is dropped. */
function rehearseStart(service: ServiceConfig, { ledger, peer: node }: Takeover, now: Millis): void {
  const events: readonly ServiceEvent[] = [
    { type: 'owner-fenced', node, why: '' },
    { type: 'start', node, why: '' },
  ];
  let entry = serviceEntry(ledger, service.id);
  for (const event of events) entry &&= step(entry, event, { now, service, nodeName: String }).entry;
}
