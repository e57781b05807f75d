/** Requests to the fencer, and the progress that it reports. The owner of a job is the coordinator of a view. */
import type { FenceDevice, FenceMethod } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';

/** `configured`: what each device line of cluster.xml says. */
export type FenceWish = 'configured' | 'off' | 'reboot';

export interface FenceRequest {
  readonly id: string;
  readonly target: { readonly id: number; readonly name: string };
  /** Methods, tried in this order, round after round. */
  readonly methods: readonly FenceMethod[];
  /** Whether a device has said "off" while the target was alive; see PlannedShot. */
  readonly doubted?: (device: FenceDevice) => boolean;
  /** Absent where nothing but the devices can be observed. */
  readonly liveness?: Liveness;
  readonly action: FenceWish;
  /** Delay before the first shot (two-node race, post_fail_delay ...). */
  readonly delay: Millis;
  /** Reason of the delay, in words. */
  readonly delayWhy: string;
  /** Runs during the delay, and may end it: resolves with why the rest is needless, or undefined. Must not reject. */
  readonly shortcut?: (cancel: AbortSignal) => Promise<string | undefined>;
  /**
   * Whether to read the power before the first shot: a target that reads off twice, a second apart, needs none.
   * `meanwhile`: as long as the delay lasts, without making the shot late, as the other side of a race counts on that;
   * `first`: for 5 s or the delay, whichever is longer.
   */
  readonly precheck: 'none' | 'meanwhile' | 'first';
  /**
   * Asked after the delay, before the first shot: why this node must not shoot, or undefined. While there is a reason,
   * it is asked again every few seconds. Must not reject.
   */
  readonly permit?: (cancel: AbortSignal) => Promise<string | undefined>;
  /**
   * Awaited before each first shot of a round: true when all members know that shots are under way. False when that
   * could not be: nothing is shot then, and it is asked again after a pause. Must not reject.
   */
  readonly announce?: () => Promise<boolean>;
  /** How a target that is heard again is let in; absent where it must be fenced all the same. */
  readonly comeback?: Comeback;
  /** A shot of an earlier view may have switched the target off: it gets power again, as after a shot of this job. */
  readonly resumed?: boolean;
  /** Other members that may try when all methods have failed from here; absent when there are none. */
  readonly help?: FenceHelp;
}

/** Evidence that the target is alive, which voids a power device's report that it is off. */
export interface Liveness {
  /**
   * Called after `devices` have reported "off". Resolves with what the target does from now on that shows it to be
   * alive, such as `it answers ping at 10.0.0.2`, or with undefined. Settles within seconds; must not reject.
   */
  check(devices: readonly FenceDevice[], cancel: AbortSignal): Promise<string | undefined>;
  /** Called when the target has outlived a power-off that `devices` report as done. */
  contradicted(devices: readonly FenceDevice[], evidence: string): void;
}

/**
 * A target that could be a member again is not shot: before the first shot at once, later when all attempts have
 * verifiably ended: their agents are gone, the device has had its time, and status does not read off.
 */
export interface Comeback {
  /** Whether the target could be a member of the next view, if this job let it. */
  readonly returned: () => boolean;
  /** How long the shots wait for the target to come in, ms. */
  readonly patience: Millis;
}

/** The other members of the view: a device may be reachable from some nodes only. */
export interface FenceHelp {
  /** Asks the members one after the other, each to try all methods once, until one confirms. Must not reject. */
  fence(cancel: AbortSignal): Promise<HelpAnswer>;
  /** Powers on, the second half of a reboot, from the node that confirmed. Returns why that failed. Must not reject. */
  powerOn(helped: Helped, cancel: AbortSignal): Promise<string | undefined>;
}

/** Another member has confirmed the target off. */
export interface Helped {
  readonly kind: 'helped';
  /** Id and name of that member. */
  readonly by: number;
  readonly name: string;
  readonly confirmation: Confirmation;
}

export type HelpAnswer =
  | Helped
  | { readonly kind: 'failed'; readonly device: string; readonly reason: string };

/** `until` and `retryAt` are wall-clock ms, for showing. No field ever holds a secret. */
export type FenceProgress =
  | { readonly type: 'waiting'; readonly until: Millis; readonly why: string }
  /** `shortcut` has ended the delay. */
  | { readonly type: 'delay-skipped'; readonly why: string }
  /** `permit` gave a reason: no shot for now. */
  | { readonly type: 'held-back'; readonly why: string }
  /** The target is heard again, and not shot before `until`. `reading`: what its devices say of its power, in words. */
  | { readonly type: 'letting-in'; readonly until: Millis; readonly reading: string }
  /** Reported just before each command that changes power. */
  | {
      readonly type: 'shot';
      readonly method: string;
      readonly device: string;
      readonly action: 'off' | 'on' | 'reboot';
    }
  | {
      readonly type: 'attempt-failed';
      readonly method: string;
      readonly device: string;
      readonly reason: string;
      /** The device did not respond. */
      readonly unreachable: boolean;
      /** 1 for the first pass through the methods. */
      readonly round: number;
      /** Null: the next method follows at once. */
      readonly retryAt: Millis | null;
    }
  /** The other members were asked, and could not fence it either. */
  | {
      readonly type: 'unhelped';
      readonly reason: string;
      readonly retryAt: Millis | null;
    }
  | ({ readonly type: 'confirmed'; readonly helper?: Helped } & Confirmation)
  | {
      readonly type: 'powered-on';
      readonly method: string;
      readonly agentMs: Millis;
    }
  /** A warning only: the target is fenced all the same. */
  | {
      readonly type: 'power-on-failed';
      readonly method: string;
      readonly device: string;
      readonly reason: string;
    }
  | { readonly type: 'cancelled' };

/** Why the target is recorded as off. */
export interface Confirmation {
  readonly method: string;
  /** In words: "status read off twice" ... */
  readonly evidence: string;
  /** False when no device of the method can tell the power, so that an agent's success is all there is. */
  readonly verified: boolean;
  /** No shot was needed. */
  readonly alreadyOff: boolean;
  /** Whether `powerOn` has something to do. */
  readonly powerOn: boolean;
  /** Time spent in fence agents, in the successful attempt. */
  readonly agentMs: Millis;
  /** Part of `agentMs` that went into commands that change power. */
  readonly shotMs: Millis;
  /** Time after the last reading in which the target was checked for signs of life. */
  readonly checkMs?: Millis;
}

export interface FenceJobState {
  readonly what:
    | 'waiting'
    | 'shooting'
    | 'verifying'
    | 'helped'
    | 'settling'
    | 'letting-in'
    | 'backing-off'
    | 'confirmed'
    | 'powering-on'
    | 'done'
    | 'cancelled';
  /** Wall-clock ms. */
  readonly since: Millis;
  /** Wall-clock ms when this step ends by itself, if that is known. */
  readonly until: Millis | null;
  readonly round: number;
  /** Methods tried so far. */
  readonly attempts: number;
  /** The method in use, or that confirmed. */
  readonly method: string;
  /** Error of the last failed attempt, in words; '' if none failed. */
  readonly lastError: string;
}

export interface FenceJob {
  readonly state: FenceJobState;
  /**
   * Stops trying. Resolves when no fence agent of this job runs any more; no `confirmed` is reported after the call.
   * What an interrupted agent did to the target is unknown. Nothing happens to a job that is over.
   */
  cancel(): Promise<void>;
  /**
   * Replaces the methods after a reload of cluster.xml. The next round uses them and begins as soon as the running
   * attempt has failed; a pause between rounds ends at once.
   */
  replaceMethods(methods: readonly FenceMethod[]): void;
  /**
   * Powers on, as the second half of a reboot; to be called once the fence has been recorded. Resolves when it is over,
   * true when the target has been told to power on (or nothing was to do). Never rejects. False when the fence isn't
   * confirmed.
   */
  powerOn(): Promise<boolean>;
}
