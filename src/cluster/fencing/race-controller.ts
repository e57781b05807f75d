/** The race of two nodes for the fence device, during one view: when this node may shoot the other one. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { ClusterConfig, HeartbeatConfig } from '#src/config/model.ts';
import { judgeTimer, type PeerSilence } from '#src/fencing/bmc-watchdog.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import {
  MARGIN,
  type Pace,
  type Place,
  stepOf,
  type Turn,
  untilOthersTurnIsOver,
  untilTurn,
} from '#src/fencing/race.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { Heartbeat } from '#src/wire/types.ts';
import type { Delay } from './controller.ts';
import type { CutOff } from './cut-off.ts';
import { inSeconds } from './messages.ts';
import { type LossTimes, paceOf, type RaceInput, raceTurn, silenceOf, sinceLoss } from './race-weights.ts';

export interface RaceControllerDeps
  extends Pick<NodeContext, 'clock' | 'config'>,
    Pick<RaceInput, 'self' | 'peer' | 'ledger' | 'ledgerBeforeDoubt' | 'knowsLittle'> {
  /** Times of the loss; undefined when this daemon has never heard the peer. */
  readonly times: () => LossTimes | undefined;
  readonly lastHeard: () => Pick<Heartbeat, 'abilities' | 'feedsBmc'> | undefined;
  readonly readPeerTimer: PeerWatchdogDeps['read'];
  /** Told why the timer that the peer feeds does not end the wait. */
  readonly delayKept: (why: string) => void;
  /** See WatchdogController. */
  readonly feedBeforeShot: () => Millis;
  /** Delay that cluster.xml sets before the peer is fenced: both sides wait that long, so it comes on top. */
  readonly grace: () => Millis;
  /** Signs that this node is the one that is cut off. Bounded; never rejects. */
  readonly cutOff: () => Promise<CutOff>;
  readonly permit: FenceRequest['permit'];
}

export interface RaceController {
  look(): Promise<void>;
  delay(): Delay;
  readonly permit: NonNullable<FenceRequest['permit']>;
  /** Waits, before another try, until a shot can't cross that of the other one. */
  againPermitted(): Promise<void>;
}

const STOOD_STILL =
  'lets the other go first: this node has not fed the watchdog of its BMC for a while, so the other may be shooting now';

const TOO_OLD = 'the reading took more than a second, or this node has not fed its own meanwhile';

export interface PeerWatchdogDeps {
  readonly read: (cancel: AbortSignal) => Promise<BmcTimer | string>;
  /** Undefined unless the peer's last heartbeat said that it feeds that timer. */
  readonly silence: () => PeerSilence | undefined;
  readonly timing: () => HeartbeatConfig;
  readonly clock: Clock;
}

interface Unfed {
  readonly unfedFor: Millis;
  /** When the BMC was asked, monotonic ms: the peer may have gone on at any time since. */
  readonly askedAt: Millis;
}

/** A BMC has few sessions, and the shot needs one. */
const MOST_READINGS = 8;

export function createRaceController(deps: RaceControllerDeps): RaceController {
  const { config, clock, ledger } = deps;
  const begun = clock.now();
  let sign: string | undefined;
  /** Whether a ping target answered a moment ago: it need not be asked again before a shot that can't wait. */
  let isFresh = false;
  /** When the BMC of the peer was asked, and showed that the peer can't shoot; monotonic ms. */
  let unopposedAt: Millis = -Infinity;

  function elapsed(place: Place): Millis {
    const times = deps.times();
    const since = times === undefined ? clock.now() - begun : sinceLoss(config().heartbeat, place, times);
    return since - deps.grace();
  }

  function pace(): Pace {
    const peerIsQuick = deps.lastHeard()?.abilities?.includes('short-first-turn') === true;
    return { ...paceOf(config(), ledger), peerIsQuick };
  }

  function left(place: Place): Millis {
    return untilTurn(pace(), place, sign !== undefined, elapsed(place));
  }

  /** Time until a shot has landed that the peer may have sent out of turn, as this node did not feed its watchdog. */
  function owedForStandstill(): Millis {
    return Math.max(0, deps.feedBeforeShot() + stepOf(pace()) - clock.now());
  }

  /** Whether a shot may leave out of turn. This node has fed since before it asked, so the peer can't find the same of it. */
  function isUnopposed(): boolean {
    return clock.now() <= unopposedAt + MARGIN && deps.feedBeforeShot() <= unopposedAt;
  }

  function peerSilence(): PeerSilence | undefined {
    const times = deps.times();
    if (deps.lastHeard()?.feedsBmc !== true || times?.unheardFor === undefined || times.restarted)
      return undefined;
    return { silentFor: times.silentFor, knowsFor: times.unheardFor - silenceOf(config().heartbeat) };
  }

  async function shortcut(cancel: AbortSignal): Promise<string | undefined> {
    const grace = -elapsed(turn().place);
    if (deps.grace() > 0 && grace > 0) await pause(clock, grace, cancel);
    const timing = (): ClusterConfig['heartbeat'] => config().heartbeat;
    const found = await findUnfed({ read: deps.readPeerTimer, silence: peerSilence, timing, clock }, cancel);
    unopposedAt = typeof found === 'object' ? found.askedAt : -Infinity;
    if (typeof found === 'object' && isUnopposed())
      return `it has not fed the watchdog of its BMC for ${inSeconds(found.unfedFor)}, so it shoots nobody`;
    if (found !== undefined) deps.delayKept(typeof found === 'string' ? found : TOO_OLD);
    return undefined;
  }

  function whyWait({ place, why }: Turn, delay: Millis): string {
    if (sign !== undefined) return `lets the other go first: ${sign}`;
    const isLate = place === 'first' && delay > deps.grace();
    return isLate ? 'comes too late for its own turn: the other node, if it lives, may be shooting now' : why;
  }

  const turn = (): Turn => raceTurn({ ...deps, config: config() });

  return {
    async look() {
      const found = await deps.cutOff();
      sign = found.sign;
      isFresh = found.reached;
    },
    delay() {
      const mine = turn();
      const [owed, inTurn] = [owedForStandstill(), left(mine.place)];
      const why = owed > inTurn ? STOOD_STILL : whyWait(mine, inTurn);
      const delay = Math.max(owed, inTurn);
      return { delay, why, ...(delay > 0 && { shortcut }) };
    },
    async againPermitted() {
      const { place } = turn();
      if (place === 'first') await pause(clock, untilOthersTurnIsOver(pace(), elapsed(place)));
      const owed = owedForStandstill();
      if (owed > 0) await pause(clock, owed);
    },
    async permit(cancel) {
      const { place } = turn();
      const wait = (): Millis => (isUnopposed() ? 0 : Math.max(owedForStandstill(), left(place)));
      for (let ms = wait(); ms > 0 && !cancel.aborted; ms = wait())
        await pause(clock, Math.max(ms, 1), cancel);
      const isKnown = isFresh && place === 'first';
      isFresh = false;
      return isKnown ? undefined : deps.permit?.(cancel);
    },
  };
}

/**
 * Reads the watchdog timer of the peer's BMC during a race, until it shows whether the peer can shoot. Resolves with the
 * reading that shows the peer unable to shoot, or with why none does. Undefined where nobody expects one: the peer feeds
 * no such timer, or the wait is over.
 */
export async function findUnfed(
  deps: PeerWatchdogDeps,
  cancel: AbortSignal,
): Promise<Unfed | string | undefined> {
  let why: string | undefined;
  for (let reading = 0; reading < MOST_READINGS; reading += 1) {
    if (cancel.aborted || deps.silence() === undefined) return undefined;
    const askedAt = deps.clock.now();
    const timer = await deps.read(cancel);
    const silence = deps.silence();
    if (silence === undefined) return undefined;
    if (typeof timer === 'string') return cancel.aborted ? 'its BMC has not answered in time' : timer;
    const verdict = judgeTimer(timer, silence, deps.timing());
    if (verdict.kind === 'unfed') return { unfedFor: verdict.unfedFor, askedAt };
    why = `it was fed ${inSeconds(timer.initialMs - timer.remainingMs)} ago, and the last heartbeat came ${inSeconds(silence.silentFor)} ago`;
    if (verdict.kind === 'no-proof') break;
    await pause(deps.clock, verdict.wait, cancel);
  }
  return why;
}
