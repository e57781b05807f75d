/** Adds forced power-offs to the result of a command, so that no client presents them as a clean stop. */
import type { EventName } from '#src/conditions/events/catalog.ts';
import type { ReadControl } from './operations.ts';
import type { ClusterEvent } from './types/status.ts';

export function isForcedOff({ name }: Pick<ClusterEvent, 'name'>): boolean {
  return name === ('service.forced-off' satisfies EventName);
}

/** Every guest that is destroyed during the command is included, because a command also stops related services. */
export async function withForcedOff(
  control: Pick<ReadControl, 'onEvent'>,
  command: () => unknown,
): Promise<unknown> {
  const messages = new Map<string, string>();
  const unsubscribe = control.onEvent((event) => {
    if (isForcedOff(event) && event.service !== undefined) messages.set(event.service, event.message);
  });
  try {
    const result = await command();
    const [first] = messages.values();
    if (first === undefined || !hasMessage(result)) return result;
    const forcedOff = [...messages.keys()];
    const others =
      forcedOff.length === 1 ? '' : `. Also forcibly powered off: ${forcedOff.slice(1).join(', ')}`;
    return { ...result, message: `${result.message}. Warning: ${first}${others}`, forcedOff };
  } finally {
    unsubscribe();
  }
}

export function hasMessage(result: unknown): result is { readonly message: string } {
  return typeof result === 'object' && result !== null && 'message' in result;
}
