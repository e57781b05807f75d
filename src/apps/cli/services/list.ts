/** `picket service list`: all services and guests that the cluster manages. */
import type { ControlClient } from '#src/api/client.ts';
import { columns } from '#src/views/columns.ts';
import { print, width } from '../shared/terminal.ts';

export async function serviceListCommand(
  client: Pick<ControlClient, 'status'>,
  { json }: { readonly json?: boolean },
): Promise<number> {
  const { services } = await client.status();
  const rows = services.map(({ id, state, frozen, owner }) => [
    id,
    frozen ? `${state} (frozen)` : state,
    owner ?? '-',
  ]);
  const cells = [['Service', 'State', 'Node'], ...rows].map((row) => row.map((text) => ({ text })));
  if (json === true) print(JSON.stringify({ services }));
  else if (rows.length === 0)
    print('No services are configured. Add one with `picket service add` or `picket guest add`.');
  else print(columns(cells, width(), 0).join('\n'));
  return 0;
}
