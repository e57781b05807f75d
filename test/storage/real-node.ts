/** A node for the storage commands that runs the real programs of this machine. */
import { createReadStream, existsSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import type { SurveyedNode } from '#src/apps/storage/designs/design.ts';
import { createNode } from '#src/apps/storage/node.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { CHUNK_BYTES } from '#src/host/remote/port.ts';
import { run } from '#test/lab/run.ts';

export function realNode(name: string): SurveyedNode {
  const readOnly = () => Promise.reject(new Error('the node is read-only'));
  return createNode({ name } as NodeConfig, {
    run: (argv) => run(argv),
    read: async (path, start) =>
      existsSync(path) ? buffer(createReadStream(path, { start, end: start + CHUNK_BYTES - 1 })) : undefined,
    write: readOnly,
    append: readOnly,
  }) as SurveyedNode;
}
