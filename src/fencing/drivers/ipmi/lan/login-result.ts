/** The parameters and outcomes of a BMC login. */
import type { Random } from '#src/base/ports.ts';
import type { Refusal } from '../messages.ts';
import type { IpmiSettings } from '../settings.ts';
import type { BmcSession } from './bmc-session.ts';
import type { Link, Wait } from './link.ts';

export interface Login {
  readonly link: Link;
  readonly random: Random;
  readonly user: Buffer;
  readonly password: Buffer;
  readonly level: number;
  /** Applies to each response. With `once`, nothing is repeated, so a refusal cannot be caused by a repetition. */
  readonly wait: Wait;
}

export type NotOpened =
  /** See Hindrance. */
  | { readonly kind: 'silent' | 'suite' | 'no-session' | 'only-old' }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** This client cannot continue, but ipmitool might. `what` completes a sentence whose subject is the BMC. */
  | { readonly kind: 'foreign'; readonly what: string }
  /** This host cannot send to the BMC. */
  | { readonly kind: 'unsent'; readonly why: string };

/** The handshake failed, possibly because a datagram was repeated, duplicated or lost. It must be retried with `once`. */
export const CONFUSED = { kind: 'confused' } as const;

export type Handshake = Opened | NotOpened | typeof CONFUSED;

export interface Opened {
  readonly kind: 'opened';
  readonly session: BmcSession;
  readonly protocol: IpmiSettings['protocol'];
}

export function refused(refusal: Refusal): NotOpened {
  return { kind: 'refused', refusal };
}

export function foreign(what: string): NotOpened {
  return { kind: 'foreign', what };
}

/** The result of a step without a valid response. `otherwise` applies if the BMC sent nothing at all. */
export function unanswered(link: Link, otherwise: NotOpened = { kind: 'no-session' }): NotOpened {
  return link.puzzled ? foreign('sent a login response that cannot be verified') : otherwise;
}

/** Returns a session id or initial sequence number that is never 0 and is far from overflowing. */
export function randomNumber(random: Random): number {
  return 1 + (Buffer.from(random.bytes(4)).readUInt32LE(0) >>> 1);
}
