/** `picket node list`: all nodes, with their states and the services that they own. */
import type { ControlClient } from '#src/api/client.ts';
import { columns } from '#src/views/columns.ts';
import { nodeRows } from '#src/views/status/nodes.ts';
import { palette, print, width } from '../shared/terminal.ts';

export async function nodeListCommand(
  client: Pick<ControlClient, 'status'>,
  { json }: { readonly json?: boolean },
): Promise<number> {
  const status = await client.status();
  const nodes = status.nodes.map((node) => ({
    ...node,
    services: status.services.filter(({ owner }) => owner === node.name).map(({ id }) => id),
  }));
  const colors = palette();
  // Without a view, the owners are unknown.
  const counts = nodes.map(({ services }) => ({
    text: status.view === null ? '?' : String(services.length),
  }));
  const added = [{ text: 'Services', paint: colors.dim }, ...counts];
  const rows = nodeRows(status, colors).map((row, index) =>
    row.toSpliced(2, 0, added[index] ?? { text: '' }),
  );
  print(json === true ? JSON.stringify({ nodes }) : columns(rows, width(), 0).join('\n'));
  return 0;
}
