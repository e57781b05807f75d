/**
 * Requests the witness's vote and tracks the view for which this node holds it.
 *
 * A grant is valid for a deadtime from the request. The witness reserves the vote for the view's members for twice as
 * long, so no other node receives it while it is still valid here.
 */
import {
  type Address,
  afterPeriod,
  type Cancel,
  type DatagramSocket,
  type Host,
  HostError,
  type Millis,
} from '#src/base/ports.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { createSealer, type Sealer } from '#src/wire/seal.ts';
import { decodeWitnessAnswer, encodeWitnessRequest } from '#src/wire/witness-codec.ts';
import { witnessKeys } from '#src/wire/witness-keys.ts';
import type { FormerHolder, GrantHistory, VoteWish, WitnessAnswer } from '#src/wire/witness-types.ts';
import { compareEpochs, sameEpoch, sameIncarnation } from './epoch.ts';
import type { Epoch, Member, NodeId } from './types.ts';

export type Wish = Omit<VoteWish, 'lease'>;

export interface WitnessClientDeps extends Pick<Host, 'datagrams' | 'random' | 'clock' | 'log'> {
  readonly self: Member;
  readonly address: Address;
  readonly keepalive: Millis;
  readonly deadtime: Millis;
  readonly keys: ClusterKeys;
  /** The view to request the vote for, read every keepalive. If undefined, only reachability is checked. */
  readonly wanted: () => Wish | undefined;
  /** See WitnessRequest.vouched. */
  readonly vouched?: () => readonly NodeId[];
  /** Called when a vote is granted, refused or expires, or when the witness's reachability changes. */
  readonly changed: () => void;
  readonly sawEpoch: (number: number) => void;
}

export interface WitnessState {
  /** Whether the witness has responded within the last deadtime. */
  readonly reachable: boolean;
  /** Whether its last response renewed this node's lease, with or without the vote. */
  readonly acknowledges: boolean;
  /** Milliseconds since the last response, if there was one. */
  readonly silentFor: Millis | undefined;
  /** The view for which this node holds the vote, and since when (wall clock). */
  readonly grant: { readonly epoch: Epoch; readonly since: Millis } | undefined;
  /** The nodes that hold the vote according to the last response. */
  readonly holders: readonly NodeId[];
  /** The view of those nodes. */
  readonly holderEpoch: Epoch | undefined;
  /** The last view with the vote for each node that has ever held it, according to the same response. */
  readonly lastVotes: readonly FormerHolder[];
  /** See WitnessAnswer. Undefined while the witness is unreachable. */
  readonly diskFault: string | undefined;
  /** The reason for the last refusal, or empty. */
  readonly why: string;
}

export interface WitnessClient {
  /** Starts polling. Never rejects, because opening the socket is retried. */
  start(): Promise<void>;
  /** Requests the vote immediately and retries for up to two keepalives. Resolves with whether it was granted. */
  ask(wish: Wish): Promise<boolean>;
  /** Whether the vote is currently valid for that view. */
  granted(epoch: Epoch): boolean;
  /** The former holders that the witness reported with its vote for that view. Empty without a valid vote. */
  formerHolders(epoch: Epoch): readonly FormerHolder[];
  /** When this node sent the last request that the witness acknowledged, for any view (monotonic ms). */
  grantedAt(): Millis | undefined;
  /**
   * The latest time (monotonic ms) at which the witness may have granted that node a request, as of its last response.
   * Undefined if the witness is too old to report that.
   */
  lastGrantTo(node: NodeId): Millis | undefined;
  /**
   * For how long the witness has certainly granted nothing to a node that is not in that view. The result is 0 unless the
   * view holds the vote and has stopped vouching for the node, because only that covers the time since the last response.
   */
  silence(epoch: Epoch, node: NodeId): Millis;
  useKeys(keys: ClusterKeys): void;
  /** The fingerprint of the key with which the witness responds; undefined while it is unreachable. */
  key(): number | undefined;
  readonly state: WitnessState;
  stop(): void;
}

interface Pending {
  readonly wish: Wish | undefined;
  readonly witness: string;
  readonly at: Millis;
}

interface Grant {
  readonly epoch: Epoch;
  /** When the grant was last requested, in monotonic ms. */
  readonly at: Millis;
  readonly sequence: number;
  /** The start of the grant, in wall-clock time. */
  readonly since: Millis;
  /** Since when the view has held the vote without interruption, in monotonic ms. */
  readonly heldSince: Millis;
  readonly former: readonly FormerHolder[];
}

const ASK_KEEPALIVES = 2;
const TRIES_PER_KEEPALIVE = 4;

export function createWitnessClient(deps: WitnessClientDeps): WitnessClient {
  const { self, address, clock, keepalive, deadtime, log } = deps;
  const pending = new Map<number, Pending>();
  const waiters = new Set<() => void>();
  /** For each node, the sequence number of the last request that vouched for it. */
  const vouchedIn = new Map<NodeId, number>();
  let acknowledges = false;
  let requests = requestSealers(deps.keys);
  let answers: Sealer = createSealer(witnessKeys(deps.keys, 'answer'), deps.random);
  let socket: DatagramSocket | undefined;
  let sequence = 0;
  let witness = '';
  let lastAnswer: Millis | undefined;
  let lastKey: number | undefined;
  let startedAt: Millis = 0;
  let wasReachable = true;
  let grant: Grant | undefined;
  let grantedAt: Millis | undefined;
  /** The history in the response to the latest request, and when that response arrived. */
  let report:
    | { readonly sequence: number; readonly at: Millis; readonly history: GrantHistory | undefined }
    | undefined;
  let refusal: { readonly epoch: Epoch; readonly why: string } | undefined;
  let diskFault: string | undefined;
  let holders: readonly NodeId[] = [];
  let holderEpoch: Epoch | undefined;
  let lastVotes: readonly FormerHolder[] = [];
  let expiry: Cancel = () => {};
  let timer: Cancel = () => {};
  let stopped = false;

  /** Requests are sent with every key, so that the witness can change its key at any time. It ignores duplicates. */
  function requestSealers(keys: ClusterKeys): readonly Sealer[] {
    const derived = witnessKeys(keys, 'request');
    return derived.accepted.map((sending) => createSealer({ ...derived, sending }, deps.random));
  }

  function send(wish: Wish | undefined): void {
    sequence++;
    for (const [old, { at }] of pending) if (clock.now() - at > deadtime) pending.delete(old);
    pending.set(sequence, { wish, witness, at: clock.now() });
    const { id: node, incarnation } = self;
    const vote = wish && { ...wish, lease: 2 * deadtime };
    // A proposal that this node could not store may have taken the vote from a member of its view.
    const vouched = (deps.vouched?.() ?? []).filter(
      (id) => !wish?.members.includes(id) || !holders.includes(id),
    );
    for (const id of vouched) vouchedIn.set(id, sequence);
    const plain = encodeWitnessRequest({ node, incarnation, sequence, witness, vote, vouched });
    for (const sealer of requests) socket?.send(sealer.seal(plain), address);
  }

  function isReachable(): boolean {
    return clock.now() - (lastAnswer ?? startedAt) < deadtime && lastAnswer !== undefined;
  }

  function granted(epoch: Epoch): boolean {
    return grant !== undefined && sameEpoch(grant.epoch, epoch) && clock.now() - grant.at < deadtime;
  }

  function lastGrantTo(node: NodeId): Millis | undefined {
    if (report?.history === undefined) return undefined;
    const { uptime, grants } = report.history;
    return report.at - (grants.find((one) => one.node === node)?.age ?? uptime);
  }

  function notify(): void {
    notifyWaiters();
    deps.changed();
  }

  function notifyWaiters(): void {
    for (const waiter of [...waiters]) waiter();
  }

  function expire(): void {
    grant = undefined;
    log.warn({}, "the witness's vote expired because it was not renewed within deadtime");
    notify();
  }

  function accept(epoch: Epoch, { sequence: asked, former }: WitnessAnswer, at: Millis): void {
    const order = compareEpochs(epoch, grant?.epoch);
    if (order < 0 || (order === 0 && grant !== undefined && at <= grant.at)) return;
    const isNew = order > 0;
    const since = isNew ? clock.wall() : (grant?.since ?? clock.wall());
    const heldSince = (granted(epoch) ? grant?.heldSince : undefined) ?? clock.now();
    grant = { epoch, at, sequence: asked, since, heldSince, former };
    if (sameEpoch(refusal?.epoch, epoch)) refusal = undefined;
    expiry();
    expiry = clock.after(Math.max(at + deadtime - clock.now(), 0), expire);
    if (isNew) notify();
  }

  function refused(epoch: Epoch, asked: number, why: string): void {
    refusal = { epoch, why };
    if (grant !== undefined && sameEpoch(grant.epoch, epoch) && asked > grant.sequence) {
      grant = undefined;
      expiry();
      log.warn({ why }, 'the witness revoked its vote');
    }
    notify();
  }

  function handleAnswer(answer: WitnessAnswer, key: number | undefined): void {
    const request = pending.get(answer.sequence);
    const isMine = answer.node === self.id && sameIncarnation(answer.incarnation, self.incarnation);
    if (request === undefined || !isMine) return;
    pending.delete(answer.sequence);
    lastAnswer = clock.now();
    lastKey = key;
    if (answer.sequence > (report?.sequence ?? 0)) {
      report = { sequence: answer.sequence, at: lastAnswer, history: answer.history };
      diskFault = answer.diskFault;
    }
    holders = answer.holder?.members ?? [];
    holderEpoch = answer.holder?.epoch;
    const holder = answer.holder?.epoch;
    lastVotes = holder ? [...answer.former, ...holders.map((node) => ({ node, epoch: holder }))] : [];
    // If this node is the proposer, it may only have requested the vote for that epoch, which is then still unused.
    const isOwn = holder?.proposer === self.id && sameIncarnation(holder.incarnation, self.incarnation);
    if (holder !== undefined && !isOwn) deps.sawEpoch(holder.number);
    witness = answer.witness;
    const { wish } = request;
    if (request.witness === witness) acknowledges = answer.granted || answer.vouched === true;
    if (answer.granted || answer.vouched) grantedAt = Math.max(request.at, grantedAt ?? request.at);
    // Retry if the request lacked the witness's current name. The response may have shown that the vote is not wanted.
    if (request.witness !== witness) send(deps.wanted() && wish);
    else if (wish !== undefined && answer.granted) accept(wish.epoch, answer, request.at);
    else if (wish !== undefined) refused(wish.epoch, answer.sequence, answer.why);
    noteReach();
  }

  function noteReach(): void {
    const now = isReachable() || (lastAnswer === undefined && clock.now() - startedAt < deadtime);
    if (now === wasReachable) return;
    wasReachable = now;
    notify();
  }

  async function open(): Promise<void> {
    const any = address.host.includes(':') ? '::' : '0.0.0.0';
    try {
      const opened = await deps.datagrams.open(
        { host: any, port: 0 },
        // The key authenticates the reply. The source address is ignored because a multihomed host may use any.
        (packet) => {
          const plain = answers.open(packet);
          const answer = plain === undefined ? undefined : decodeWitnessAnswer(plain);
          if (answer !== undefined && !stopped) handleAnswer(answer, answers.sealedWith(packet)?.fingerprint);
        },
        (error) => log.debug({ error: error.message }, 'cannot contact the witness'),
      );
      if (stopped) opened.close();
      else socket = opened;
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      log.debug({ error: error.message }, 'cannot open a socket for the witness');
    }
  }

  async function tick(): Promise<void> {
    if (stopped) return;
    timer = afterPeriod(clock, keepalive, () => void tick());
    if (socket === undefined) await open();
    if (stopped) return;
    send(deps.wanted());
    noteReach();
  }

  return {
    start() {
      startedAt = clock.now();
      return tick();
    },
    ask(wish) {
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const gap = Math.max(keepalive / TRIES_PER_KEEPALIVE, 1);
      let left = ASK_KEEPALIVES * TRIES_PER_KEEPALIVE;
      let cancel: Cancel = () => {};
      const end = (result: boolean): void => {
        cancel();
        waiters.delete(check);
        resolve(result);
      };
      const check = (): void => {
        if (granted(wish.epoch)) end(true);
        else if (stopped || sameEpoch(refusal?.epoch, wish.epoch)) end(false);
      };
      const attempt = (): void => {
        if (left-- > 0) {
          cancel = clock.after(gap, attempt);
          send(wish);
        } else end(false);
      };
      if (granted(wish.epoch)) return Promise.resolve(true);
      if (sameEpoch(refusal?.epoch, wish.epoch)) refusal = undefined;
      waiters.add(check);
      attempt();
      return promise;
    },
    granted,
    formerHolders: (epoch) => (granted(epoch) ? (grant?.former ?? []) : []),
    grantedAt: () => grantedAt,
    lastGrantTo,
    silence(epoch, node) {
      if (grant === undefined || !granted(epoch) || grant.sequence <= (vouchedIn.get(node) ?? 0)) return 0;
      return clock.now() - (lastGrantTo(node) ?? grant.heldSince);
    },
    key: () => (isReachable() ? lastKey : undefined),
    useKeys(keys) {
      requests = requestSealers(keys);
      answers = createSealer(witnessKeys(keys, 'answer'), deps.random);
    },
    get state() {
      return {
        reachable: isReachable(),
        acknowledges: acknowledges && isReachable(),
        silentFor: lastAnswer === undefined ? undefined : clock.now() - lastAnswer,
        grant: grant && { epoch: grant.epoch, since: grant.since },
        holders,
        holderEpoch,
        lastVotes,
        diskFault: isReachable() ? diskFault : undefined,
        why: refusal?.why ?? '',
      };
    },
    stop() {
      stopped = true;
      timer();
      expiry();
      notifyWaiters();
      socket?.close();
    },
  };
}
