/** The witness server, which authenticates and decides requests, stores the vote and sends encrypted replies. */
import type { Host, Millis } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { createSealer, type Sealer } from '#src/wire/seal.ts';
import type { Epoch, NodeId } from '#src/wire/types.ts';
import { decodeWitnessRequest, encodeWitnessAnswer } from '#src/wire/witness-codec.ts';
import type { VotingKey } from '#src/wire/witness-keys.ts';
import type { GrantHistory, WitnessAnswer, WitnessRequest } from '#src/wire/witness-types.ts';
import { createDiskCheck } from './disk-check.ts';
import { createReplayGuard } from './replay-guard.ts';
import { type Holder, judgeVote, type StoredVote, sameVote, withBoot } from './rule.ts';

export interface WitnessServerDeps extends Pick<Host, 'random' | 'clock' | 'log'> {
  readonly key: VotingKey;
  /** The vote stored before this start. Its lease restarts now. */
  readonly initial: StoredVote | undefined;
  /** Stores the vote; resolves when it is on the disk, rejects with HostError. */
  readonly store: (vote: StoredVote) => Promise<void>;
}

export interface WitnessServer {
  /** Returns the encrypted reply, or undefined for an invalid request. Requests are serialized. Never rejects. */
  answer(packet: Uint8Array): Promise<Uint8Array | undefined>;
  readonly holder: StoredVote | undefined;
}

/** Further requests are dropped, so that a disk that hangs does not exhaust the memory. */
const MAX_WAITING = 10_000;
const DEFAULT_LEASE: Millis = 20_000;

export function createWitnessServer({ clock, random, log, ...deps }: WitnessServerDeps): WitnessServer {
  const sealer = (datagram: Uint8Array): Sealer => {
    const sending = { id: deps.key.id, datagram, fingerprint: 0 };
    return createSealer({ sending, accepted: [sending] }, random);
  };
  const requests = sealer(deps.key.request);
  const answers = sealer(deps.key.answer);
  let holder: Holder | undefined = deps.initial && { ...deps.initial, heard: clock.now() };
  const startedAt = clock.now();
  const lastGrants = new Map<NodeId, Millis>();
  let vouching: { readonly epoch: Epoch; readonly nodes: readonly NodeId[] } | undefined;
  const { name, isReplayed } = createReplayGuard(random);
  const enqueue = createQueue();
  let waiting = 0;
  // A node uses a vote for half a lease from its request, and a late vote costs a second write.
  const limit = (): Millis => (holder?.lease ?? DEFAULT_LEASE) / 4;
  const disk = createDiskCheck({ clock, log, probe: () => store(), limit });
  // A test write has its own queue, so that it delays no renewal.
  const enqueueWrite = createQueue();
  let stored = deps.initial;

  /** Without an argument, writes the stored vote again. */
  function store(next?: StoredVote): Promise<void> {
    return enqueueWrite(async () => {
      const vote = next ?? stored;
      if (vote !== undefined) await deps.store(vote);
      stored = vote;
    });
  }

  function history(): GrantHistory {
    const now = clock.now();
    const grants = [...lastGrants].map(([node, at]) => ({ node, age: now - at }));
    return { uptime: now - startedAt, grants };
  }

  async function judge({
    node,
    incarnation,
    vote,
  }: WitnessRequest): Promise<{ granted: boolean; why: string }> {
    if (vote === undefined) return { granted: false, why: 'no vote was requested' };
    const before = holder;
    const { granted, why, holder: next } = judgeVote(before, node, vote, clock.now());
    if (!granted || next === undefined) return { granted, why };
    const after = (vote.incarnations ?? [{ id: node, incarnation }]).reduce(withBoot, next);
    if (!sameVote(before, after)) {
      const { epoch, members, lease, former = [], boots = {} } = after;
      if (!(await disk.write(() => store({ epoch, members, lease, former, boots }))))
        return { granted: false, why: 'the witness cannot store the vote' };
    }
    if (!sameEpoch(before?.epoch, after.epoch)) {
      const { number, proposer } = after.epoch;
      log.info({ view: `${number}.${proposer}`, members: after.members }, 'vote granted');
    }
    holder = after;
    return { granted, why };
  }

  /**
   * A node without a daemon or a writable disk cannot take the vote, so it needs this acknowledgment if the holder dies.
   * Only the daemon that proposed the view can vouch, because only that daemon fences by timeout.
   */
  function isVouchedFor({ node, incarnation, vouched = [] }: WitnessRequest): boolean {
    const epoch = holder?.epoch;
    if (epoch?.proposer === node && sameIncarnation(epoch.incarnation, incarnation))
      vouching = { epoch, nodes: vouched };
    return vouching?.nodes.includes(node) === true && sameEpoch(vouching.epoch, epoch);
  }

  async function handle(request: WitnessRequest): Promise<Uint8Array | undefined> {
    const { node, incarnation, sequence } = request;
    const known = request.witness === name();
    if (known && isReplayed(request)) return undefined;
    const verdict = known ? await judge(request) : { granted: false, why: 'the witness has restarted' };
    const vouched = known && isVouchedFor(request);
    if (verdict.granted || vouched) lastGrants.set(node, clock.now());
    const former = (holder?.former ?? []).map((one) => ({ ...one, boots: holder?.boots?.[one.node] ?? [] }));
    const answer: WitnessAnswer = {
      node,
      incarnation,
      sequence,
      witness: name(),
      ...verdict,
      ...(vouched && { vouched }),
      holder,
      former,
    };
    return answers.seal(encodeWitnessAnswer({ ...answer, history: history(), diskFault: disk.fault() }));
  }

  return {
    answer(packet) {
      // Only authenticated requests are queued, so that other datagrams use no memory and displace no request.
      const plain = requests.open(packet);
      const request = plain === undefined ? undefined : decodeWitnessRequest(plain);
      if (request === undefined || waiting >= MAX_WAITING) return Promise.resolve(undefined);
      waiting++;
      return enqueue(() => {
        waiting--;
        return handle(request);
      });
    },
    get holder() {
      return holder && { epoch: holder.epoch, members: holder.members, lease: holder.lease };
    },
  };
}
