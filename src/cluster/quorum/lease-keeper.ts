/**
 * The keeper renews the watchdog's lease while the daemon does not, so that the host is reset only if another node may be
 * taking over. It runs in its own process, and applies the daemon's rule (watchdog-policy.ts) to the acknowledgments that a
 * fence by timeout waits for:
 *
 * - The witness's grants for the view that holds the vote, or for which its holder vouches. The keeper never moves the vote.
 * - The grants of the peers' daemons (membership/lease-grants.ts). They end when the peers decide to fence this node.
 * - The grants of the peers' keepers. A keeper gives them only while it is renewing its own lease.
 *
 * The keeper records the grants for its daemon, which uses the received ones, and counts the given ones as its own echoes.
 */
import {
  type Address,
  type DatagramSocket,
  type Host,
  type KeptLease,
  type Millis,
  pause,
} from '#src/base/ports.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import { answerKeepers } from '#src/membership/lease-grants.ts';
import type { Votes } from '#src/membership/quorum.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { DerivedKey } from '#src/wire/keys.ts';
import { createSealer, type Sealer } from '#src/wire/seal.ts';
import { decodeWitnessAnswer, encodeWitnessRequest } from '#src/wire/witness-codec.ts';
import type { WitnessAnswer } from '#src/wire/witness-types.ts';
import { supportOf, WITNESS } from './watchdog-policy.ts';

/** A keeper keeps running during a package upgrade, so these fields must keep their meaning. */
export interface KeeperSettings {
  readonly node: NodeId;
  readonly boot: string;
  readonly device?: string;
  readonly lease: Millis;
  /** How much of the lease must have elapsed before the keeper renews it. A working daemon does so earlier. */
  readonly renewAfter: Millis;
  /** The time from the end of the lease until the reset in software. */
  readonly resetAfter: Millis;
  /** See VoteWish.lease. */
  readonly voteLease: Millis;
  /** Absent if the lease requires no majority. */
  readonly votes?: Votes | undefined;
  readonly routes: readonly Route[];
  /** The boots that are recorded as off, and get no grant. */
  readonly fenced?: readonly string[];
  readonly keys: KeeperKeys;
  /** Absent until all nodes are upgraded. The peers then use `keys`, like the witness. */
  readonly peerKeys?: KeeperKeys | undefined;
}

/** The keys of the witness protocol, in hexadecimal. */
export type KeeperKeys = Readonly<Record<'request' | 'answer', readonly { id: number; hex: string }[]>>;

export interface LeaseKeeperDeps extends Pick<Host, 'clock' | 'datagrams' | 'random'> {
  readonly lease: KeptLease;
}

interface Route {
  readonly from: string;
  /** The keeper's own port, for a route to another keeper. Both then send, so a stateful firewall needs no rule for it. */
  readonly port?: number;
  readonly to: Address;
  readonly isPeer?: boolean;
}

const INTERVAL_MS: Millis = 500;
/** The witness tracks sequence numbers by incarnation, so the keeper uses a start counter that no daemon reaches. */
const FIRST_COUNT = 2 ** 31;

/** Resolves when the watchdog has been disarmed. */
export async function runLeaseKeeper(deps: LeaseKeeperDeps): Promise<void> {
  const { clock, lease } = deps;
  let renewal: Renewal | undefined;
  for (; !lease.isOver(); await pause(clock, INTERVAL_MS)) {
    const settings = lease.settings() as KeeperSettings | undefined;
    const end = settings && lease.end();
    if (settings === undefined || end === undefined) continue;
    // A working daemon replaces the feeder itself.
    if (renewal?.isActive() && settings.device !== undefined && end > clock.now())
      lease.checkFeeder(settings.device);
    if (end - clock.now() > settings.lease - settings.renewAfter) continue;
    if (renewal?.settings !== settings) {
      renewal?.close();
      renewal = createRenewal(deps, settings);
    }
    await renewal.attempt();
  }
  renewal?.close();
}

interface Renewal {
  readonly settings: KeeperSettings;
  /** Whether the keeper, and not the daemon, has been renewing the lease. */
  isActive(): boolean;
  attempt(): Promise<void>;
  close(): void;
}

function createRenewal(deps: LeaseKeeperDeps, settings: KeeperSettings): Renewal {
  const { clock, datagrams, random, lease } = deps;
  const { node, boot, votes } = settings;
  const incarnation = { boot, count: FIRST_COUNT + random.below(FIRST_COUNT) };
  const sealerOf = ({ id, hex }: KeeperKeys['request'][number]): Sealer => {
    const key: DerivedKey = { id, datagram: Buffer.from(hex, 'hex'), fingerprint: 0 };
    return createSealer({ sending: key, accepted: [key] }, random);
  };
  const sealersOf = ({ request, answer }: KeeperKeys) => ({
    requests: request.map(sealerOf),
    answers: answer.map(sealerOf),
  });
  const ofWitness = sealersOf(settings.keys);
  const ofPeers = settings.peerKeys === undefined ? ofWitness : sealersOf(settings.peerKeys);
  const sealersFor = ({ isPeer }: Route) => (isPeer ? ofPeers : ofWitness);
  const sockets = new Map<string, DatagramSocket | undefined>();
  const pending = new Map<number, { readonly route: Route; readonly witness: string; readonly at: Millis }>();
  const lastAnswers = new Map<Route, WitnessAnswer>();
  /** When the last granted request was sent, by voter. */
  const grants = new Map<NodeId, Millis>();
  let sequence = 0;
  let attemptedAt: Millis = -Infinity;
  const isActive = (): boolean => clock.now() - attemptedAt <= settings.lease;
  const socketOf = ({ from, port = 0 }: Route): string => `${from} ${port}`;
  const answerers = ofPeers.requests.map((requests, key) =>
    answerKeepers({ self: node, random, grant }, requests, ofPeers.answers[key] as Sealer),
  );

  /** The grant is recorded before it is sent, so that the daemon cannot miss it in a fence by timeout. */
  function grant({ id, incarnation }: Member): boolean {
    if (lease.settings() !== settings || !isActive()) return false;
    if (settings.fenced?.includes(incarnation.boot)) return false;
    return lease.record({ boot, peer: id, direction: 'given' }, clock.now());
  }

  function send(route: Route): void {
    const { witness = '', holder } = lastAnswers.get(route) ?? {};
    const vote = holder?.members.includes(node) ? { ...holder, lease: settings.voteLease } : undefined;
    pending.set(++sequence, { route, witness, at: clock.now() });
    const plain = encodeWitnessRequest({ node, incarnation, sequence, witness, vote });
    for (const sealer of sealersFor(route).requests)
      sockets.get(socketOf(route))?.send(sealer.seal(plain), route.to);
  }

  /** Each socket serves either the witness or the peers, so it accepts only their keys. */
  function receive(sealers: typeof ofPeers, packet: Uint8Array): void {
    const plain = sealers.answers.map((sealer) => sealer.open(packet)).find((one) => one !== undefined);
    const answer = plain && decodeWitnessAnswer(plain);
    const request = answer && pending.get(answer.sequence);
    if (!answer || !request || answer.node !== node || !sameIncarnation(answer.incarnation, incarnation))
      return;
    // The witness can answer neither a peer's request nor in a peer's name.
    if (sealers !== sealersFor(request.route) || (sealers !== ofPeers && answer.peer !== undefined)) return;
    pending.delete(answer.sequence);
    lastAnswers.set(request.route, answer);
    if (request.witness !== answer.witness) send(request.route);
    if (!answer.granted && !answer.vouched) return;
    const voter = answer.peer ?? WITNESS;
    const at = Math.max(request.at, grants.get(voter) ?? request.at);
    grants.set(voter, at);
    lease.record({ boot, peer: voter, direction: 'received' }, at);
    extend();
  }

  function open(route: Route): Promise<DatagramSocket | undefined> {
    const arrived = (packet: Uint8Array, from: Address): void => {
      const reply = (answer: Uint8Array): void => sockets.get(socketOf(route))?.send(answer, from);
      if (route.port === undefined || !answerers.some((answer) => answer(packet, reply)))
        receive(sealersFor(route), packet);
    };
    return datagrams
      .open({ host: route.from, port: route.port ?? 0 }, arrived, () => {})
      .catch(() => undefined);
  }

  function extend(): void {
    // The time is read first, so that a stall cannot apply the settings to a time after their replacement.
    const now = clock.now();
    if (lease.settings() !== settings) return;
    const peers = [...grants].flatMap(([id, at]) => (id === WITNESS ? [] : { id, unheardFor: now - at }));
    const support = { self: node, now, peers, witnessedAt: grants.get(WITNESS), quorate: true };
    const end =
      ((votes === undefined ? now : supportOf({ ...support, votes })) ?? -Infinity) + settings.lease;
    if (end > (lease.end() ?? Infinity)) lease.extend(end, end + settings.resetAfter);
  }

  return {
    settings,
    isActive,
    async attempt() {
      attemptedAt = clock.now();
      extend();
      for (const [old, { at }] of pending) if (clock.now() - at > settings.lease) pending.delete(old);
      // The requests are sent even if no majority is required, because they show the peers that this host still works.
      for (const route of settings.routes) {
        sockets.set(socketOf(route), sockets.get(socketOf(route)) ?? (await open(route)));
        send(route);
      }
    },
    close() {
      for (const socket of sockets.values()) socket?.close();
    },
  };
}
