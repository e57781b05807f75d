/** What a login to a BMC needs, and how it ends. */
import type { Random } from '#src/host/ports.ts';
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
  /** For each answer. */
  readonly wait: Wait;
}

export type NotOpened =
  /** See Hindrance. */
  | { readonly kind: 'silent' | 'suite' | 'no-session' | 'only-old' }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /** This client can't go on, and ipmitool might. `what` ends a sentence that begins with the BMC. */
  | { readonly kind: 'foreign'; readonly what: string }
  /** This host can't send to the BMC. */
  | { readonly kind: 'unsent'; readonly why: string };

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

/** Result of a step without an answer that counts; `otherwise` is what true silence means there. */
export function unanswered(link: Link, otherwise: NotOpened = { kind: 'no-session' }): NotOpened {
  return link.puzzled ? foreign("answers the login with what can't be verified") : otherwise;
}

/** A session id or first sequence number: never 0, and far from running over. */
export function randomNumber(random: Random): number {
  return 1 + (Buffer.from(random.bytes(4)).readUInt32LE(0) >>> 1);
}
