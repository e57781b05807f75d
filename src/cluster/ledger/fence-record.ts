/** The formats of the records about fences. Older versions omit optional fields. records.ts has the readers. */
import type { Millis } from '#src/base/ports.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import type { NodeId } from '#src/membership/types.ts';
import { is, kindOfFields } from '#src/wire/record-kind.ts';
import { upgradeRecord } from '#src/wire/upgrade-record.ts';

/** The fields that decisions depend on: what the fence proves, and what remains to be done. */
export interface FenceFacts {
  readonly node: NodeId;
  /** The boot ID in the node's record when the fence began. Older versions omit it. */
  readonly boot?: string;
  readonly by: NodeId;
  /** An operator requested the fence with `picket fence`. */
  readonly asked: boolean;
  /** The fence is part of `picket drill`. `asked` is then set too. */
  readonly drill?: true;
  /** The requested power action, kept for any coordinator that continues the fence. The default is as configured. */
  readonly wish?: RequestedFenceAction;
  /** The node was missing at another node's startup and is probably off, so its power state is read first. */
  readonly lookFirst: boolean;
  /** A member has just booted or has powered the node on. The node is not powered off before it has had time for that. */
  readonly mayBeBooting?: true;
  /** An operator has turned the node off, so Picket powers it on only if it was seen on. See power-intent.ts. */
  readonly staysOff?: true;
  readonly state: 'waiting' | 'running' | 'retrying' | 'fenced' | 'called-off';
  readonly method: string;
  /** Wall-clock ms. */
  readonly began: number;
  readonly ended: number | null;
  readonly attempts: number;
  /** The node responded after an earlier proof that it was off, so it cannot avoid this fence by rejoining. */
  readonly refuted?: true;
  /**
   * The node is recorded as fenced, but DRBD needs a newer proof. The value is the `since` of that node record. The node
   * runs no services, so it stays `fenced`, and this fence blocks no starts.
   */
  readonly repeats?: number;
  /** The node was already off, so no command was sent. */
  readonly alreadyOff?: true;
  /** A fence in an earlier view may have powered the node off without that being recorded. */
  readonly resumed?: boolean;
  /** The action of the fence, set until the fenced node has been powered on again. */
  readonly restore?: RequestedFenceAction;
  /** Why the node could not be powered on again. */
  readonly powerOnError?: string;
  /** Picket does not power the node on again, because of the fence action or an operator's command. */
  readonly leftOff?: true;
  /** The node has survived this fence, and these are the members of its first view with quorum since. */
  readonly rejoinedWith?: readonly NodeId[];
  /**
   * The members no longer acknowledge the node's heartbeats, so it must stop its services or be reset by its watchdog.
   */
  readonly unanswered?: true;
  /** The node has lost only its daemon, and is not being fenced. See coordinator/sparing.ts. */
  readonly spared?: boolean;
}

/** Texts and measurements. No proof depends on them. */
interface FenceDetails {
  /** The last device that was sent a command, if any. */
  readonly device?: string;
  /** Why the node was declared lost. */
  readonly why?: string;
  /** The only known cause is that its heartbeats stopped. Read it with `isSilent`. */
  readonly silent?: boolean;
  /** For each link, the ms since the last heartbeat when the node was lost. Null if the link never received one. */
  readonly silence?: Readonly<Record<string, number | null>>;
  /** The evidence on which fast failover declared the node dead before the deadtime. */
  readonly early?: string;
  /** The address at which the host responded to ping after the loss. */
  readonly answered?: string;
  /** The host did not respond to ping after the loss. */
  readonly hostSilent?: true;
  /** Time spent in fence agents, in the attempt that succeeded. */
  readonly agentMs?: number;
  /** The time from the first command until the power read off, in the attempt that succeeded. See off-times.ts. */
  readonly offMs?: number;
  /** The node was known to be on when that command was sent, so `offMs` shows how fast its device is. */
  readonly wasOn?: true;
  readonly lastError: string;
  /** The device did not respond in the last attempt. Read it with `isMute`. */
  readonly unreachable?: boolean;
  /** The last attempt is known to have failed for another reason than the password. */
  readonly notPassword?: boolean;
  /** The time of the next attempt in wall-clock ms, or null if none is scheduled. */
  readonly retryAt: number | null;
  readonly evidence: string;
  /** The member that is attempting or has confirmed the fence after the coordinator's own attempts failed. */
  readonly helper?: NodeId;
  /** The fence was canceled because the node had rebooted in the meantime. */
  readonly booted?: true;
}

/** Value of the record `fence:ID`. */
export interface FenceRecord extends FenceFacts, FenceDetails {}

const action = is.oneOf('configured', 'off', 'reboot');
const DEFAULTS = {
  by: 0,
  asked: false,
  lookFirst: false,
  began: 0,
  ended: null,
  attempts: 0,
  lastError: '',
  retryAt: null,
  evidence: '',
};

/** An invalid fence is treated as canceled, so it proves nothing and powers nothing on. A lost node gets a new fence. */
export const FENCE_RECORD = kindOfFields<FenceRecord, keyof FenceFacts>({
  deciding: {
    node: is.number,
    boot: is.optional(is.text),
    by: is.number,
    asked: is.flag,
    drill: is.optionalFlag,
    wish: is.optional(action),
    lookFirst: is.flag,
    mayBeBooting: is.optionalFlag,
    staysOff: is.optionalFlag,
    state: is.oneOf('waiting', 'running', 'retrying', 'fenced', 'called-off'),
    method: is.text,
    began: is.number,
    ended: is.nullable(is.number),
    attempts: is.number,
    refuted: is.optionalFlag,
    repeats: is.optional(is.number),
    alreadyOff: is.optionalFlag,
    resumed: is.optionalFlag,
    restore: is.optional(action),
    powerOnError: is.optional(is.text),
    leftOff: is.optionalFlag,
    rejoinedWith: is.optional(is.list(is.number)),
    unanswered: is.optionalFlag,
    spared: is.optionalFlag,
  },
  details: {
    device: is.optional(is.text),
    why: is.optional(is.text),
    silent: is.optionalFlag,
    silence: is.optional(is.map(is.nullable(is.number))),
    early: is.optional(is.text),
    answered: is.optional(is.text),
    hostSilent: is.optionalFlag,
    agentMs: is.optional(is.number),
    offMs: is.optional(is.number),
    wasOn: is.optionalFlag,
    lastError: is.text,
    unreachable: is.optionalFlag,
    notPassword: is.optionalFlag,
    retryAt: is.nullable(is.number),
    evidence: is.text,
    helper: is.optional(is.number),
    booted: is.optionalFlag,
  },
  defaults: DEFAULTS,
  upgrade: upgradeRecord.fence,
  substitute: ({ restore: _restore, spared: _spared, ...valid }) => ({
    ...DEFAULTS,
    node: 0,
    method: '',
    ...valid,
    state: 'called-off',
    evidence: 'its record was invalid',
  }),
});

/** The value of the record `let-in:ID`: an operator has admitted the node, and earlier fences are ignored. */
export interface LetIn {
  readonly who: string;
  /** Wall-clock ms. */
  readonly since: Millis;
  /** The IDs of the ignored fences. A timestamp would not work, because clocks may differ or be set back. */
  readonly fences: readonly string[];
}

/** An invalid record admits no node. */
export const LET_IN_RECORD = kindOfFields<LetIn, 'fences'>({
  deciding: { fences: is.list(is.text) },
  details: { who: is.text, since: is.number },
  defaults: { who: '', since: 0 },
});
