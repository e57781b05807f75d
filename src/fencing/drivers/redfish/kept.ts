/** Keeps a connection and a session between calls: both while a fence is expected, and the session for the sensors. */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { Channel } from './http.ts';
import { logOut } from './login.ts';

/** A call made while no fence is expected logs in, so that a device check tests the password. */
export function useKept({ held, learned: { kept, holds } }: Channel): void {
  if (holds.size === 0) return;
  Object.assign(held, kept);
  kept.connection = undefined;
}

/** Removes from the channel whatever is still needed after its call. */
export function keep({ ports, held, learned: { kept, holds, readsSensors } }: Channel): void {
  if (holds.size > 0 && kept.connection?.isOpen() !== true && held.connection !== undefined) {
    kept.connection?.close();
    [kept.connection, kept.usedAt, held.connection] = [
      held.connection,
      held.usedAt ?? ports.clock.now(),
      undefined,
    ];
  }
  if (holds.size > 0 || readsSensors === true) kept.session ??= held.session;
  if (held.session === kept.session) held.session = undefined;
}

/** Deletes the channel's session and closes its connection. Never rejects. */
export async function release(channel: Channel): Promise<void> {
  const { held } = channel;
  if (held.session !== undefined) await logOut(channel, held.session);
  held.connection?.close();
}

/** Releases whatever is kept, but no longer needed. */
export function prune(bmc: Omit<Channel, 'held' | 'stop'>): void {
  const { kept, holds, readsSensors } = bmc.learned;
  if (holds.size > 0) return;
  const held = { ...kept, ...(readsSensors === true && { session: undefined }) };
  kept.connection = undefined;
  if (readsSensors !== true) kept.session = undefined;
  void release({ ...bmc, held, stop: undefined });
}

/** Keeps the connection and the session for `duration`, or until the returned function is called. */
export function hold(bmc: Omit<Channel, 'held' | 'stop'>, duration: Millis): Cancel {
  const { holds } = bmc.learned;
  const end = (): void => {
    disarm();
    if (holds.delete(end)) prune(bmc);
  };
  const disarm = bmc.ports.clock.after(duration, end);
  holds.add(end);
  return end;
}
