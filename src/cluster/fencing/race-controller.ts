/** Runs the two-node fence race during one view, and decides when this node may fence its peer. */
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { HeartbeatConfig } from '#src/config/model.ts';
import { judgeTimer, type PeerSilence } from '#src/fencing/bmc-watchdog.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import type { Evidence } from '#src/fencing/evidence.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import {
  firstTurnEnds,
  isolationCheckMs,
  MARGIN,
  type Pace,
  type Place,
  stepOf,
  type Turn,
  untilCommand,
  untilPeerHasActed,
  untilTurn,
} from '#src/fencing/race.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { CutOff } from './cut-off.ts';
import { inSeconds } from './messages.ts';
import { sharedPace, sharedTiming } from './race-terms.ts';
import {
  type LossTimes,
  peerSilence,
  type RaceInput,
  raceTurn,
  silenceOf,
  sinceLoss,
} from './race-weights.ts';
import type { Delay, Turns } from './run/deps.ts';

export interface RaceControllerDeps
  extends Pick<NodeContext, 'clock' | 'config'>,
    Pick<RaceInput, 'self' | 'peer' | 'ledger' | 'ledgerBeforeDoubt' | 'mayBeOutdated'> {
  /** The timing of the loss. Undefined if this daemon has never received a heartbeat from the peer. */
  readonly times: () => LossTimes | undefined;
  /** See FenceFacts.refuted. */
  readonly isRefuted?: boolean;
  readonly lastHeard: () => Pick<Heartbeat, 'feedsBmc' | 'unfedLimit' | 'race'> | undefined;
  /** The evidence on which the peer was declared dead before the deadtime. See evidence-watch.ts. */
  readonly evidence?: () => Evidence | undefined;
  readonly readPeerTimer: PeerWatchdogDeps['read'];
  /** Called with the reason why the peer's BMC timer does not shorten the delay. */
  readonly delayKept: (why: string) => void;
  /** Called when this node must wait beyond its delay, for example because it has stalled and missed its turn. */
  readonly postponed: (wait: Millis) => void;
  /** See OwnTimer. */
  readonly feedBeforeFence: () => Promise<void>;
  readonly stalledUntil: () => Millis;
  /** The delay that cluster.xml sets before fencing the peer. Both sides wait for it, so it adds to the race delay. */
  readonly grace: () => Millis;
  /** Checks whether this node is the one that is cut off. Bounded, and never rejects. */
  readonly cutOff: () => Promise<CutOff>;
  readonly permit: FenceRequest['permit'];
}

export interface RaceController extends Turns {
  recheck(): Promise<void>;
  delay(): Delay;
  readonly permit: NonNullable<FenceRequest['permit']>;
}

const STALLED =
  'yielding to the peer, which may be fencing now because this node has not fed its BMC timer recently';

const LONGER_DEADTIME = 'the peer runs with a longer deadtime, which applies to both nodes in the fence race';

const CROSSING = 'the peer may have sent a power-off command before the contact returned';

const TOO_OLD =
  'reading the BMC took more than a second, or this node did not feed its own BMC timer during that time';

export interface PeerWatchdogDeps {
  readonly read: (cancel: AbortSignal) => Promise<BmcTimer | string>;
  /** Undefined unless the peer's last heartbeat reported that it feeds that timer. */
  readonly silence: () => PeerSilence | undefined;
  readonly timing: () => HeartbeatConfig;
  readonly clock: Clock;
}

interface Unfed {
  readonly unfedFor: Millis;
  /** When the BMC was queried, monotonic ms. The peer may have resumed at any time since. */
  readonly askedAt: Millis;
}

/** Limits the readings of the peer's BMC, which allows few sessions. The power-off command needs one of them. */
const MAX_READINGS = 8;
/** A conclusive reading is repeated if this node could not use it, because the BMC or this node was briefly slow. */
const MAX_ATTEMPTS = 4;

export function createRaceController(deps: RaceControllerDeps): RaceController {
  const { config, clock, ledger } = deps;
  const begun = clock.now();
  let sign: string | undefined;
  /** Whether a ping target has just responded, so that an urgent power-off command need not wait for another ping. */
  let isFresh = false;
  /** The time of the BMC query that showed that the peer cannot fence, monotonic ms. */
  let unopposedAt: Millis = earlyEvidence('unfed')?.askedAt ?? -Infinity;
  /** See Sender. */
  let permittedAt: Millis = -Infinity;

  const timing = (): HeartbeatConfig => sharedTiming(config().heartbeat, deps.lastHeard()?.race);
  /** How much sooner than its peer this node detects a loss. The turns begin at the later time. */
  const headStart = (): Millis => silenceOf(timing()) - silenceOf(config().heartbeat);

  /** A delay that cluster.xml sets applies regardless of the evidence. */
  function earlyEvidence(kind: Evidence['kind']): Evidence | undefined {
    const evidence = deps.evidence?.();
    return evidence?.kind === kind && deps.grace() === 0 ? evidence : undefined;
  }

  /** The time since the earliest moment at which the peer's first turn can have begun. Negative before then. */
  function peerElapsed(): Millis {
    return (deps.times()?.unheardFor ?? Infinity) - silenceOf(timing()) - deps.grace();
  }

  /** Whether the peer runs with fast_failover. */
  const peerMayActEarly = (): boolean => deps.lastHeard()?.unfedLimit !== undefined;

  function elapsed(place: Place): Millis {
    const times = deps.times();
    if (times === undefined) return clock.now() - begun - deps.grace();
    return sinceLoss(timing(), place, { ...times, knownFor: times.knownFor - headStart() }) - deps.grace();
  }

  function pace(): Pace {
    return { ...sharedPace(config(), ledger, deps.lastHeard()?.race), peerChecksAhead: peerMayActEarly() };
  }

  function left(place: Place): Millis {
    return untilTurn(pace(), place, sign !== undefined, elapsed(place));
  }

  /**
   * If this node did not feed its BMC timer for a while, the peer may have skipped its fence delay. Returns the time
   * until such a fence would have taken effect.
   */
  function delayAfterStall(): Millis {
    return Math.max(0, deps.stalledUntil() + stepOf(pace()) - clock.now());
  }

  /**
   * If contact returned for a while, the peer may have tried to form a common view. It then counts its turns from the
   * second loss, while this node still counts from the first one. Returns the time until that turn of the peer is over.
   * There is no second loss while the contact lasts, for example with a peer that is fenced because its disk failed.
   */
  function delayAfterContact(place: Place): Millis {
    const { knownFor = 0, unheardFor = Infinity } = deps.times() ?? {};
    const isLostAgain = unheardFor > echoTimeout() && unheardFor < knownFor;
    return isLostAgain ? untilPeerHasActed(pace(), place, peerElapsed()) : 0;
  }

  /**
   * Whether this node may skip its fence delay. It must have fed its own BMC timer continuously since before it queried
   * the peer's BMC, so that the peer cannot reach the same conclusion. A reading of off may be false, so it applies only
   * while a command would take effect before the peer's first turn.
   */
  function isUnopposed(allowance: Millis = 0): boolean {
    // See peerSilence for the keepalive.
    const landsInTime = peerElapsed() + timing().keepalive + pace().offMs <= 0;
    if (earlyEvidence('off') !== undefined && delayAfterStall() === 0 && landsInTime) return true;
    return clock.now() <= unopposedAt + MARGIN + allowance && readingsValidFrom() <= unopposedAt;
  }

  /** The time before which a reading of the peer's timer proves nothing, because of a gap in this node's own feedings. */
  function readingsValidFrom(): Millis {
    return deps.stalledUntil() + (peerMayActEarly() ? stepOf(pace()) : 0);
  }

  /** Whether a command takes effect before the peer can send one, given the last heartbeat that the peer acknowledged. */
  function landsFirst(place: Place): boolean {
    if (peerMayActEarly() && delayAfterStall() > 0) return false;
    const isFirst = place === 'first' && sign === undefined && delayAfterStall() === 0;
    return Math.max(peerElapsed(), elapsed(place)) + pace().offMs <= (isFirst ? firstTurnEnds(pace()) : 0);
  }

  /** The maximum age of an acknowledged heartbeat while the nodes are in contact. */
  const echoTimeout = (): Millis => (MISSED_KEEPALIVES + 1) * timing().keepalive;

  /**
   * Whether a requested fence needs no turn. If the deadtime is shorter than a power-off, the best available evidence is
   * that the peer has acknowledged a heartbeat since the request.
   */
  function needsNoTurn(): boolean {
    const unheardFor = deps.times()?.unheardFor ?? Infinity;
    return landsFirst(turn().place) || unheardFor <= Math.min(clock.now() - begun, echoTimeout());
  }

  /** A peer that is fenced again sends no further command while the contact lasts, so there are no turns to wait for. */
  function hasYielded(): boolean {
    return deps.isRefuted === true && (deps.times()?.unheardFor ?? Infinity) <= echoTimeout();
  }

  function untilPowerOff(isRequested: boolean): Millis {
    if (hasYielded()) return 0;
    const { place } = turn();
    // Before the deadtime, only evidence shows that the peer is not acting on evidence of its own.
    const hasBegun = !peerMayActEarly() || elapsed(place) >= 0;
    if (isRequested ? needsNoTurn() : place === 'first' && hasBegun && landsFirst(place)) return 0;
    if (isUnopposed(isolationCheckMs(pace()))) return 0;
    const sender = { place, hasLowerId: deps.self < deps.peer, permittedAt };
    return Math.max(
      delayAfterStall(),
      delayAfterContact(place),
      untilCommand(pace(), sender, elapsed(place)),
    );
  }

  async function shortcut(cancel: AbortSignal): Promise<string | undefined> {
    const grace = -elapsed(turn().place);
    if (deps.grace() > 0 && grace > 0) await pause(clock, grace, cancel);
    const silence = (): PeerSilence | undefined => {
      const known = peerSilence(timing(), deps.lastHeard(), deps.times());
      // The shorter limit applies only to a peer that fell silent in the shared view.
      return known && deps.evidence?.() === undefined ? { ...known, unfedLimit: undefined } : known;
    };
    for (let attempt = 1; ; attempt += 1) {
      const found = await findUnfed({ read: deps.readPeerTimer, silence, timing, clock }, cancel);
      unopposedAt = typeof found === 'object' ? found.askedAt : -Infinity;
      if (typeof found === 'object' && isUnopposed())
        return `it has not fed its BMC timer for ${inSeconds(found.unfedFor)}, so it cannot be fencing this node`;
      if (found !== undefined && attempt === 1) deps.delayKept(typeof found === 'string' ? found : TOO_OLD);
      if (typeof found !== 'object' || attempt === MAX_ATTEMPTS) return undefined;
      await pause(clock, Math.ceil(Math.max(timing().keepalive, readingsValidFrom() - clock.now())), cancel);
    }
  }

  function whyWait({ place, why }: Turn, delay: Millis): string {
    if (sign !== undefined) return `yielding to the peer because ${sign}`;
    if (place === 'first' && headStart() > 0 && elapsed(place) < 0) return LONGER_DEADTIME;
    const isLate = place === 'first' && delay > deps.grace();
    return isLate
      ? 'this node missed its slot in the fence race, and the peer may be fencing now if it is alive'
      : why;
  }

  const turn = (): Turn => raceTurn({ ...deps, config: config() });

  return {
    async recheck() {
      const found = await deps.cutOff();
      sign = found.sign;
      isFresh = found.reached;
    },
    delay() {
      // The peer was fencing this node until the contact returned, so its last command may still take effect.
      if (deps.isRefuted === true) return { delay: stepOf(pace()), why: CROSSING };
      if (isUnopposed()) return { delay: 0, why: '' };
      const mine = turn();
      const [owed, inTurn] = [delayAfterStall(), left(mine.place)];
      const why = owed > inTurn ? STALLED : whyWait(mine, inTurn);
      const delay = Math.max(owed, inTurn);
      return { delay, why, ...(delay > 0 && { shortcut }) };
    },
    untilPowerOff,
    async waitsAtDeadtime(cancel) {
      const early = silenceOf(timing()) - (deps.times()?.silentFor ?? Infinity);
      if (deps.evidence?.() === undefined || deps.grace() > 0 || early <= 0) return false;
      await pause(clock, Math.ceil(early), cancel);
      return deps.evidence() !== undefined && Math.max(delayAfterStall(), left(turn().place)) > 0;
    },
    feedBeforeFence: deps.feedBeforeFence,
    async isUncontested(cancel) {
      while (untilPowerOff(true) > 0 && clock.now() - begun < echoTimeout() && !cancel.aborted)
        await pause(clock, timing().keepalive / 4, cancel);
      return needsNoTurn();
    },
    async permit(cancel) {
      const { place } = turn();
      const wait = async (): Promise<Millis> => {
        if (hasYielded()) return 0;
        await deps.feedBeforeFence();
        return isUnopposed() ? 0 : Math.max(delayAfterStall(), left(place));
      };
      for (let ms = await wait(); ms > 0 && !cancel.aborted; ms = await wait()) {
        if (ms > MARGIN) deps.postponed(ms);
        await pause(clock, Math.max(ms, 1), cancel);
      }
      permittedAt = elapsed(place);
      const isKnown = isFresh && place === 'first';
      isFresh = false;
      return isKnown ? undefined : deps.permit?.(cancel);
    },
  };
}

/**
 * Reads the peer's BMC timer during a race, until it shows whether the peer can fence. Resolves with the
 * reading that proves the peer cannot, or with the reason why there is no proof. Resolves with undefined if the peer
 * feeds no such timer or the wait is over.
 */
export async function findUnfed(
  deps: PeerWatchdogDeps,
  cancel: AbortSignal,
): Promise<Unfed | string | undefined> {
  let why: string | undefined;
  for (let reading = 0; reading < MAX_READINGS; reading += 1) {
    if (cancel.aborted || deps.silence() === undefined) return undefined;
    const askedAt = deps.clock.now();
    const timer = await deps.read(cancel);
    const silence = deps.silence();
    if (silence === undefined) return undefined;
    if (typeof timer === 'string') return cancel.aborted ? 'its BMC did not respond in time' : timer;
    const verdict = judgeTimer(timer, silence, deps.timing());
    if (verdict.kind === 'unfed') return { unfedFor: verdict.unfedFor, askedAt };
    why = `the BMC timer was fed ${inSeconds(timer.initialMs - timer.remainingMs)} ago, and the last heartbeat arrived ${inSeconds(silence.silentFor)} ago`;
    if (verdict.kind === 'no-proof') break;
    await pause(deps.clock, verdict.wait, cancel);
  }
  return why;
}
