/** `picket node list`: all nodes, with their states and the services that they own. */
import type { ControlClient } from '#src/api/client.ts';
import type { Row } from '#src/views/columns.ts';
import { nodeRows } from '#src/views/status/nodes.ts';
import { headings, type OutputOptions, palette, print, printJson, tableText } from '../shared/terminal.ts';

export async function nodeListCommand(
  client: Pick<ControlClient, 'status'>,
  { json }: OutputOptions,
): Promise<number> {
  const status = await client.status();
  const nodes = status.nodes.map((node) => ({
    ...node,
    services: status.services.filter(({ owner }) => owner === node.name).map(({ id }) => id),
  }));
  if (json === true) return printJson({ nodes });
  // Without a view, the owners are unknown.
  const counts = nodes.map(({ services }) => (status.view === null ? '?' : String(services.length)));
  const added = [...headings('Services'), ...counts];
  print(
    tableText(nodeRows(status, palette()).map((row: Row, index) => row.toSpliced(2, 0, added[index] ?? ''))),
  );
  return 0;
}
