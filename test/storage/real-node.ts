/** A node for the storage commands that runs the real programs of this machine. */
import { createReadStream, existsSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import type { SurveyedNode } from '#src/admin/storage/designs/design.ts';
import { createNode } from '#src/admin/storage/node.ts';
import { CHUNK_BYTES } from '#src/base/remote-port.ts';
import type { NodeConfig } from '#src/config/model.ts';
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
