/** Gets this node ready for a takeover while a peer is only late: what is done by then does not count when that is dead. */
import { paceOf, raceTurn, sinceLoss } from '#src/cluster/fencing/race-weights.ts';
import { mergeView } from '#src/cluster/ledger/merge-view.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { untilTurn } from '#src/fencing/race.ts';
import { rehearseFence } from '#src/fencing/rehearsal.ts';
import type { Clock, Command, Commands, Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { step } from '#src/resources/rules/service-machine.ts';

export interface Takeover {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly view: View;
  readonly self: NodeId;
  /** The peer that has just become late. */
  readonly peer: NodeId;
  /** All peers that are late or dead. */
  readonly silent: readonly NodeId[];
}

interface TakeoverPorts {
  readonly commands: Pick<Commands, 'prepare' | 'run'>;
  readonly clock: Clock;
}

/** Programs of a fence: pings, the order, the readings, and the order to power on. */
const FOR_THE_FENCE = 8;
/** Time from the verdict within which nearly every fence is over. */
const FENCE_MS: Millis = 60_000;
/** Services whose steps are played: heartbeats wait meanwhile. */
const MOST_PLAYED = 16;
/** Times that all is played: V8 begins to learn about a function only after some calls. */
const ROUNDS = 8;
const NOTHING: Command = { file: '/bin/true', args: [], env: { LC_ALL: 'C' }, timeout: 1_000 };
/** Time for which code that has run stays quick: a link that flaps, or many late peers, must not keep this node busy. */
const PLAY_EVERY_MS: Millis = 60_000;

/** The function has a process made for each resource that this node may have to start, and plays what will be decided. It changes nothing. */
export function createTakeoverPreparation(ports: TakeoverPorts): (takeover: Takeover) => Promise<void> {
  const { commands, clock } = ports;
  let playedAt: Millis = -Infinity;
  return async (takeover) => {
    const { config, ledger, view, peer, silent } = takeover;
    const members = view.members.map(({ id }) => id);
    if (commands.prepare === undefined || !members.includes(peer)) return;
    const missed = members.filter((id) => id === peer || silent.includes(id));
    const carried = config.services.filter(({ id }) => missed.includes(serviceEntry(ledger, id)?.owner ?? 0));
    const share = Math.ceil(carried.flatMap(startOrder).length / (members.length - missed.length));
    void commands.prepare(
      ROUNDS + FOR_THE_FENCE * missed.length + share,
      config.heartbeat.deadtime + FENCE_MS,
    );
    if (clock.now() - playedAt < PLAY_EVERY_MS) return;
    playedAt = clock.now();
    const its = carried.filter(({ id }) => serviceEntry(ledger, id)?.owner === peer);
    await rehearse(ports, withOnly(takeover, its.slice(0, MOST_PLAYED)));
  };
}

async function rehearse({ commands, clock }: TakeoverPorts, takeover: Takeover): Promise<void> {
  for (let round = 0; round < ROUNDS; round += 1) {
    rehearseLoss(takeover, clock.wall());
    await rehearseFence(clock);
    for (const service of takeover.config.services) rehearseStart(service, takeover, clock.wall());
    await commands.run(NOTHING);
  }
}

function withOnly(takeover: Takeover, services: readonly ServiceConfig[]): Takeover {
  const { config, ledger } = takeover;
  const others = new Set(config.services.map(({ id }) => id));
  for (const { id } of services) others.delete(id);
  const kept = new Map([...ledger].filter(([key]) => !others.has(key)));
  return { ...takeover, config: { ...config, services }, ledger: kept };
}

/** The view without the peer, and the race against it. Pure, and what comes of it is dropped. */
function rehearseLoss({ config, ledger, view, self, peer }: Takeover, now: Millis): void {
  const members = view.members.filter(({ id }) => id !== peer);
  const services = config.services.map(({ id }) => ({ service: id, state: 'stopped', reason: '' }) as const);
  const said = { known: view.members, view: view.epoch, ledger, services };
  const acceptances = members.map((member) => ({ ...said, member }));
  const none = (): undefined => undefined;
  mergeView(
    { epoch: view.epoch, members, acceptances, startUp: false },
    {
      config,
      now,
      mayFence: true,
      confirmedDown: new Map(),
      nodeName: String,
      whyFenced: none,
      heard: none,
      held: () => false,
    },
  );
  const { place } = raceTurn({
    config,
    self,
    peer,
    ledger,
    ledgerBeforeDoubt: undefined,
    knowsLittle: false,
  });
  const times = { knownFor: 0, silentFor: 0, unheardFor: 0, restarted: false };
  untilTurn(paceOf(config, ledger), place, false, sinceLoss(config.heartbeat, place, times));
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
