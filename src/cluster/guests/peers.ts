/** Exchanges the state of guests with the other members, and records it in the ledger. */

import { checksum } from '#src/base/checksum.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import { factReport } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  guestKey,
  guestRecord,
  PARTS,
  type Part,
  type TextReport,
  type UsageRecord,
  usageRecord,
} from '#src/cluster/ledger/guest-records.ts';
import type { Ledger, Member } from '#src/membership/types.ts';

export interface PeersDeps extends Pick<NodeContext, 'epoch' | 'ledger' | 'clock'> {
  readonly nodeName: string;
  /** The other members of the active view. */
  readonly members: () => readonly Member[];
  readonly rpc: () => Pick<ClusterRpc, 'ask' | 'sendReport'>;
}

/** The digests that a member's ledger has for a guest. */
type Digests = { readonly [part in Part]?: string | undefined };

/** No method rejects. */
export interface Peers {
  fetch(digest: string): Promise<string | undefined>;
  /**
   * Sends a guest's definition or other state to all members, and then records its digest in the ledger, provided that
   * the recorded digest is still `replaces`. Resolves with true if the new digest was recorded.
   */
  publish(guest: string, part: Part, text: string, replaces: string): Promise<boolean>;
  publishUsage(guest: string, usage: UsageRecord): Promise<boolean>;
  /**
   * Makes all members record their changes to a guest, and waits until this node's ledger has them. Resolves with the
   * reason if a member has newer state that this node cannot get.
   */
  collect(guest: string): Promise<string | undefined>;
}

const TIMEOUT: Millis = 5_000;
const POLL: Millis = 10;

export function digestsOf(ledger: Ledger, guest: string): Digests {
  return Object.fromEntries(PARTS.map((part) => [part, guestRecord(ledger, guest, part)?.digest]));
}

export function createPeers({ nodeName, members, epoch, ledger, rpc, clock }: PeersDeps): Peers {
  async function until(isDone: () => boolean): Promise<boolean> {
    const end = clock.now() + TIMEOUT;
    while (!isDone() && clock.now() < end && epoch() !== undefined) await pause(clock, POLL);
    return isDone();
  }

  async function report(key: string, fact: object): Promise<boolean> {
    const current = epoch();
    return current !== undefined && (await rpc().sendReport(factReport(current, key, fact)));
  }

  return {
    async fetch(digest) {
      for (const member of members()) {
        const answer = await rpc().ask(member, 'guest-definition', { digest });
        if (!(answer instanceof Error) && answer.text !== undefined) return answer.text;
      }
      return undefined;
    },
    async publish(guest, part, text, replaces) {
      // The content is sent before its digest is recorded. Otherwise a crash of this node could leave a record whose
      // content no other node has, which would prevent the failover.
      await Promise.all(members().map((member) => rpc().ask(member, 'guest-store', { part, text })));
      const fact: TextReport = { digest: checksum(text), by: nodeName, replaces };
      const recorded = (): string => guestRecord(ledger(), guest, part)?.digest ?? '';
      if (await report(guestKey(guest, part), fact)) await until(() => recorded() !== replaces);
      return recorded() === fact.digest;
    },
    async publishUsage(guest, usage) {
      const isRecorded = (): boolean =>
        JSON.stringify(usageRecord(ledger(), guest)) === JSON.stringify(usage);
      return (await report(guestKey(guest, 'usage'), usage)) && until(isRecorded);
    },
    async collect(guest) {
      const before = digestsOf(ledger(), guest);
      const replies = await Promise.all(
        members().map((member) => rpc().ask(member, 'guest-sync', { guest })),
      );
      // For a member that does not respond, the record from the last stop is used.
      const answers = replies.flatMap((reply) => (reply instanceof Error ? [] : [reply]));
      const reported = answers.map(({ digests }) => digests);
      const changed = PARTS.filter((part) =>
        reported.some((one) => one[part] !== undefined && one[part] !== before[part]),
      );
      const hasArrived = await until(() =>
        changed.every((part) => digestsOf(ledger(), guest)[part] !== before[part]),
      );
      if (!hasArrived) return 'its newest state has not reached this node yet';
      return answers.find(({ unrecorded }) => unrecorded !== undefined)?.unrecorded;
    },
  };
}
