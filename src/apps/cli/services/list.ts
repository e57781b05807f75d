/** `picket service list`: all services and guests that the cluster manages. */
import type { ControlClient } from '#src/api/client.ts';
import { type OutputOptions, print, printJson, tableText } from '../shared/terminal.ts';

export async function serviceListCommand(
  client: Pick<ControlClient, 'status'>,
  { json }: OutputOptions,
): Promise<number> {
  const { services } = await client.status();
  if (json === true) return printJson({ services });
  const rows = services.map(({ id, state, frozen, owner }) => [
    id,
    frozen ? `${state} (frozen)` : state,
    owner ?? '-',
  ]);
  if (rows.length === 0)
    print('No services are configured. Add one with `picket service add` or `picket guest add`.');
  else print(tableText([['Service', 'State', 'Node'], ...rows]));
  return 0;
}
