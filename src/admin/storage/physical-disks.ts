/** Identifies the hardware behind a device, because the same path can be a different disk on each node and after each boot. */
import { parseJson } from '#src/base/json.ts';
import type { Node } from './node.ts';

interface Entry {
  readonly model?: string | null;
  readonly serial?: string | null;
}

/** Returns the model and serial number of each disk below the device, as far as the host reports them. */
export async function physicalDisksOf(node: Node, device: string): Promise<readonly string[]> {
  const { stdout } = await node.attempt([
    'lsblk',
    '--json',
    '--inverse',
    '--list',
    '-o',
    'MODEL,SERIAL',
    device,
  ]);
  const entries = parseJson<{ readonly blockdevices?: readonly Entry[] } | null>(stdout)?.blockdevices ?? [];
  const names = entries.map(({ model, serial }) =>
    [model?.trim(), serial?.trim() && `serial number ${serial.trim()}`].filter(Boolean).join(' with '),
  );
  // Each path of a multipath device reports the same disk.
  return [...new Set(names)].filter((name) => name !== '');
}
