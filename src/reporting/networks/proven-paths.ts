/** Records on disk which paths have ever worked, because a fault that begins at boot would otherwise appear deliberate. */
import { type Files, readTextOrEmpty } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface ProvenPaths {
  /** The nodes with which this node has exchanged probes through the network, which may include itself. */
  of(network: string): readonly NodeId[];
  add(network: string, node: NodeId): void;
  forget(isMeant: (network: string, node: NodeId) => boolean): void;
}

/** Each line of the file has a network and a node ID. Other lines are ignored. */
export async function loadProvenPaths(files: Files, path: string): Promise<ProvenPaths> {
  const lines = (await readTextOrEmpty(files, path)).matchAll(/^(\S+) (\d+)$/gm);
  let paths = [...lines].map(([, network = '', node]) => ({ network, node: Number(node) }));
  const enqueue = createQueue();

  function store(next: typeof paths): void {
    if (next.length === paths.length) return;
    paths = next;
    const text = paths.map(({ network, node }) => `${network} ${node}\n`).join('');
    // A failed state disk has its own warning.
    void enqueue(() => files.writeDurably(path, Buffer.from(text)).catch(() => {}));
  }

  const of: ProvenPaths['of'] = (name) =>
    paths.flatMap(({ network, node }) => (network === name ? node : []));
  return {
    of,
    add(network, node) {
      if (!of(network).includes(node)) store([...paths, { network, node }]);
    },
    forget: (isMeant) => store(paths.filter(({ network, node }) => !isMeant(network, node))),
  };
}
