/** An empty restic repository for tests. */

import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';

export const PASSWORD = 'test-repository';

/** The key has the cheapest scrypt parameters. With those of `restic init`, every command would take half a second more. */
const KEY =
  '{"kdf":"scrypt","N":2,"r":1,"p":1,"salt":"61JKrgTa7ECJNtDLQJN8D8mv/RzXfS/hB2ooVmPJkY4stpDO8Qhoebs0AE65nbvk2O5+1C6Ga3f6cqgodImxvg==","data":"5b9FnCjsokq9/KBsEOlAmbD3jJij61NSWeJlH7+JAdbPPHB8/yTLZIgMxz57NNhKLYPme1NTMZFv6VlB+QoVkpSimKvMiCldPJ3jrj9vHdhIeTjFldYSpB4aTYOnfDzLHxOLyXxed8X4qXfg7JSaAgIoTQcz4tUuqEnPHNXT7w2QMTDiY5jGsWXFS5m0Yc0JjLCUPtWpNmnQOP0ZZG/mjA=="}';
const CONFIG =
  'kl9DIZiV1T+XvizbNChjHBTC9A41deAcymK2i3tYbMSvR+JkGwEYFvUYIpcxX34FIlS6xR/ZFpsm2PdRtdfsfybqGXr3Kf7+2y2sZQ2+JQ0FB5Z7OmSdhZpXzsCFhcNV4WJVN57xtslv34NGlE9jc1L8/srWBx1U/UutDgqRsLflgIsGCeolyTTT16zas2wXEaCk3Vd/Gd40jZI=';

export function createRepository(path: string): string {
  for (const name of ['data', 'index', 'keys', 'locks', 'snapshots'])
    mkdirSync(`${path}/${name}`, { recursive: true });
  writeFileSync(`${path}/keys/${createHash('sha256').update(KEY).digest('hex')}`, KEY);
  writeFileSync(`${path}/config`, CONFIG, 'base64');
  return path;
}

/** The code block of the manual that begins with these words. */
export function documentedCommand(beginning: string): string {
  const blocks = ['backup', 'restore', 'backup-format'].flatMap((page) =>
    readFileSync(`docs/${page}.md`, 'utf8').split('```'),
  );
  const block = blocks.find((text) => text.startsWith(`\n${beginning}`));
  if (block === undefined) throw new Error(`the manual has no command that begins with ${beginning}`);
  return block.trim();
}
