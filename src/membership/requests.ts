/** Sends an agreement request to a member. Returns the expected reply, or throws an error that names the cause. */
import { errorMessage, type Millis } from '#src/base/ports.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { sameEpoch } from './epoch.ts';
import type { Epoch, Member, NodeId } from './types.ts';

/** A member is temporarily unable to do its part. */
class Unable extends Error {
  override readonly name = 'Unable';
}

/** A message is invalid in the current state. The reason is returned to the sender. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
}

/** `silent` means no session or a timeout. `disk` means that the member reported a write failure. */
export type Inability = 'silent' | 'disk';

export interface AskingDeps {
  readonly request: (to: Member, body: Request, timeout: Millis) => Promise<Reply>;
  readonly timeout: Millis;
  /** Called with the highest epoch number reported in a refusal. */
  readonly seen: (number: number) => void;
  /** The member failed a request sent at `askedAt` (monotonic ms). */
  readonly failed: (askedAt: Millis, why: Inability) => void;
  /** A member refused a request, which shows that it is responsive. */
  readonly answered: (member: NodeId) => void;
  readonly now: () => Millis;
}

/** Returns the reply if it has the expected type and epoch. Throws Unable or Refusal otherwise. */
export async function ask<T extends 'accept' | 'installed' | 'replicated'>(
  { request, timeout, seen, failed, answered, now }: AskingDeps,
  member: Member,
  message: Request & { readonly epoch: Epoch },
  wanted: T,
): Promise<Extract<Reply, { type: T }>> {
  const askedAt = now();
  const reply = await request(member, message, timeout).catch((error: unknown) => {
    failed(askedAt, 'silent');
    throw new Unable(errorMessage(error));
  });
  if (reply.type === 'refused') {
    seen(reply.promised);
    if (reply.unable) {
      failed(askedAt, 'disk');
      throw new Unable(`node ${member.id}: ${reply.reason}`);
    }
    answered(member.id);
    throw new Refusal(`node ${member.id} refused: ${reply.reason}`);
  }
  if (reply.type !== wanted || !('epoch' in reply) || !sameEpoch(reply.epoch, message.epoch)) {
    throw new Refusal(`node ${member.id} sent an unexpected ${reply.type} reply to ${message.type}`);
  }
  return reply as Extract<Reply, { type: T }>;
}
