/** Fence requests and progress reports. A job belongs to the coordinator of a view. */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice, FenceMethod } from '#src/config/model.ts';

/** `configured` uses the action of each device in cluster.xml. */
export type RequestedFenceAction = 'configured' | 'off' | 'reboot';

export interface FenceRequest {
  readonly id: string;
  readonly target: { readonly id: number; readonly name: string };
  /** The methods, which every round tries in this order. */
  readonly methods: readonly FenceMethod[];
  /** Whether a device has reported "off" while the target was alive. See PlannedPowerOff. */
  readonly doubted?: (device: FenceDevice) => boolean;
  /** Checks the target for signs of life. If absent, the devices' reports are the only evidence. */
  readonly liveness?: Liveness;
  readonly action: RequestedFenceAction;
  /** The delay before the first attempt, for example for the fence race or post_fail_delay. */
  readonly delay: Millis;
  /** The reason for the delay. */
  readonly delayWhy: string;
  /** Runs during the delay. Resolves with a reason to skip the rest of it, or with undefined. Must not reject. */
  readonly shortcut?: (cancel: AbortSignal) => Promise<string | undefined>;
  /**
   * Whether to read the power first. A target that reads off twice, a second apart, needs no power-off command.
   * With `during-delay`, the power is read only during the delay, because the peer in a fence race relies on the command
   * being sent on time. With `first`, it is read for 5 s or for the whole delay, whichever is longer.
   * `during-boot` is like `during-delay`, with fewer readings because the delay lasts for minutes.
   */
  readonly precheck: 'none' | 'during-delay' | 'during-boot' | 'first';
  /** Whether a target that the precheck finds off is powered on like one that was sent a power-off command. */
  readonly restoresIfOff?: boolean;
  /** Called whenever the precheck finds the target powered on. */
  readonly foundOn?: () => void;
  /**
   * Called between the delay and the first attempt. Returns a reason why this node must not fence, or undefined. It is
   * called again every few seconds while there is a reason. Must not reject.
   */
  readonly permit?: (cancel: AbortSignal) => Promise<string | undefined>;
  /**
   * The time until this node may send a power-off command in a fence race, or 0 if it may do so now. It is checked
   * immediately before each method's first command.
   */
  readonly untilTurn?: () => Millis;
  /**
   * Awaited at the start of each round. Resolves with true once all members have been notified of the fence. After
   * false, no command is sent, and the call is retried after a delay. Must not reject.
   */
  readonly announce?: () => Promise<boolean>;
  /** How to admit a target whose heartbeats resume; absent if it must be fenced regardless. */
  readonly comeback?: Comeback;
  /** The fence began in an earlier view, which may have powered the target off. This job then still powers it on. */
  readonly resumed?: boolean;
  /** The other members, if any, which may try after all methods have failed from this node. */
  readonly help?: FenceHelp;
  readonly powerOnLimits?: PowerOnLimits;
}

/** When to stop verifying and repeating a power-on command. */
export interface PowerOnLimits {
  readonly stop?: AbortSignal;
  /** Checked before each repetition. Returns true if the node has been seen alive or is no longer needed. */
  readonly isOver?: () => boolean;
  /** Gives up on a device that neither accepts the command nor reports the power, because the caller has other options. */
  readonly failFast?: boolean;
}

export type PowerOnResult =
  /** `verified` is false if the only evidence is that the command was accepted. */
  | { readonly kind: 'on'; readonly verified: boolean }
  | { readonly kind: 'failed'; readonly reason: string }
  /** The limits ended the attempt, so the power state is unknown. */
  | { readonly kind: 'stopped' };

/** Evidence that the target is alive, which voids a power device's report that it is off. */
export interface Liveness {
  /**
   * Called after `devices` have reported "off". Resolves with any new sign of life, such as a reply to ping, or with
   * undefined. Settles within seconds, and must not reject.
   */
  check(devices: readonly FenceDevice[], cancel: AbortSignal): Promise<string | undefined>;
  /** Called when the target is still alive although `devices` report that they have powered it off. */
  contradicted(devices: readonly FenceDevice[], evidence: string): void;
}

/**
 * A target that could rejoin the cluster is not fenced. If no command has been sent yet, it is admitted immediately.
 * Otherwise it is admitted only after all agents have exited, the devices have had time to act, and status does not
 * read off.
 */
export interface Comeback {
  /** Whether the target could be a member of the next view if this job allowed it. */
  readonly returned: () => boolean;
  /** How long the job waits for the target to rejoin. */
  readonly timeout: Millis;
}

/** Lets other members of the view fence the target, because a device may be reachable from only some nodes. */
export interface FenceHelp {
  /** Asks one member at a time to try all methods once, until one confirms the fence. Must not reject. */
  fence(cancel: AbortSignal): Promise<HelpAnswer>;
  /** Completes a reboot from the member that confirmed the fence. Must not reject. */
  powerOn(helped: Helped): Promise<PowerOnResult>;
}

/** Another member has confirmed the target off. */
export interface Helped {
  readonly kind: 'helped';
  /** The id and name of that member. */
  readonly by: number;
  readonly name: string;
  readonly confirmation: Confirmation;
}

export type HelpAnswer =
  Helped | { readonly kind: 'failed'; readonly device: string; readonly reason: string };

/** `until` and `retryAt` are in wall-clock ms, for display. No field ever contains a secret. */
export type FenceProgress =
  | { readonly type: 'waiting'; readonly until: Millis; readonly why: string }
  /** `untilTurn` has stopped a power-off command. The same method is tried again at `until`. */
  | { readonly type: 'postponed'; readonly until: Millis }
  /** `shortcut` has ended the delay. */
  | { readonly type: 'delay-skipped'; readonly why: string }
  /** `permit` currently forbids the fence. */
  | { readonly type: 'held-back'; readonly why: string }
  /** The target's heartbeats have resumed, so it is not fenced before `until`. `reading` describes its power state. */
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
      /** See `rulesOutPassword`. */
      readonly notPassword?: true;
      /** 1 for the first pass through the methods. */
      readonly round: number;
      /** Null if the next method follows immediately. */
      readonly retryAt: Millis | null;
    }
  /** The other members also failed to fence the target. */
  | {
      readonly type: 'unhelped';
      readonly reason: string;
      readonly retryAt: Millis | null;
    }
  | ({ readonly type: 'confirmed'; readonly helper?: Helped } & Confirmation)
  | { readonly type: 'powered-on'; readonly verified: boolean }
  /** This is only a warning, because the target is still fenced. */
  | { readonly type: 'power-on-failed'; readonly reason: string }
  | { readonly type: 'cancelled' };

/** Why the target is recorded as off. */
export interface Confirmation {
  readonly method: string;
  /** A description such as "status read off twice". */
  readonly evidence: string;
  /** False if no device of the method can read the power, so that the agent's success is the only evidence. */
  readonly verified: boolean;
  /** No power-off command was needed. */
  readonly alreadyOff: boolean;
  /** Whether a power-on is needed. */
  readonly powerOn: boolean;
  /** The time that the successful attempt spent in fence agents. */
  readonly agentMs: Millis;
  /** The part of `agentMs` spent on power commands. */
  readonly shotMs: Millis;
  /** The time spent checking the target for signs of life after the last reading. */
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
  /** When this step ends automatically, in wall-clock ms, if known. */
  readonly until: Millis | null;
  readonly round: number;
  /** The number of attempts so far. */
  readonly attempts: number;
  /** The current method, or the one that confirmed the fence. */
  readonly method: string;
  /** The error of the last failed attempt; empty if none has failed. */
  readonly lastError: string;
}

export interface FenceJob {
  readonly state: FenceJobState;
  /**
   * Cancels the job, and resolves when all its fence agents have exited. No `confirmed` is reported after the call. The
   * effect of an interrupted agent is unknown. Does nothing if the job has finished.
   */
  cancel(): Promise<void>;
  /**
   * Replaces the methods after a reload of cluster.xml. The next round uses them and begins as soon as the running
   * attempt has failed. A delay between rounds ends immediately.
   */
  replaceMethods(methods: readonly FenceMethod[]): void;
  /**
   * Completes a reboot by powering the target on. Call this after the fence has been recorded. Resolves with true if
   * the target was powered on or did not need to be, and with false otherwise. Never rejects.
   */
  powerOn(): Promise<boolean>;
}
