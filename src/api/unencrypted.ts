/** Adds unencrypted migrations to the result of a command, for the clients that do not follow the events. */
import type { EventName } from '#src/conditions/events/catalog.ts';
import { firstOf } from '#src/conditions/format.ts';
import { hasMessage } from './forced-off.ts';
import type { ReadControl } from './operations.ts';

export async function withUnencrypted(
  control: Pick<ReadControl, 'onEvent'>,
  command: () => unknown,
): Promise<unknown> {
  const services = new Set<string>();
  const unsubscribe = control.onEvent(({ name, service }) => {
    if (name === ('service.unencrypted' satisfies EventName) && service !== undefined) services.add(service);
  });
  try {
    const result = await command();
    if (services.size === 0 || !hasMessage(result)) return result;
    const warning = `the migration of ${firstOf([...services], 3)} was started without encryption; see picket events`;
    return { ...result, message: `${result.message}. Warning: ${warning}` };
  } finally {
    unsubscribe();
  }
}
