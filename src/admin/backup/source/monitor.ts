/** Queries and changes the block nodes of a running guest with QMP, for what libvirt's backup job does not offer. */
import { fail } from '#src/admin/storage/node.ts';
import { parseJson } from '#src/base/json.ts';
import { descendants, readTree } from '#src/base/xml/tree.ts';
import { writableDisks } from './contents.ts';
import { type Context, run, virsh } from './context.ts';

export interface BlockNode {
  readonly 'node-name': string;
  readonly image: { readonly 'virtual-size': number };
  readonly 'dirty-bitmaps'?: readonly { readonly name?: string; readonly recording: boolean }[];
}

/** A disk of the guest, with the block node that has its content. */
export interface DiskNode {
  readonly target: string;
  readonly node: string;
  readonly size: number;
}

/** virsh exits with 0 even if QEMU refuses the command. */
export async function qmp<T>(context: Context, execute: string, args: object): Promise<T> {
  const command = JSON.stringify({ execute, arguments: args });
  const reply = parseJson<{ readonly return?: T; readonly error?: { readonly desc?: string } }>(
    await run(context, virsh(context, 'qemu-monitor-command', command)),
  );
  return reply?.return ?? fail(`QEMU refused ${execute}: ${reply?.error?.desc ?? 'its reply is invalid'}`);
}

export function blockNodes(context: Context): Promise<readonly BlockNode[]> {
  return qmp(context, 'query-named-block-nodes', { flat: true });
}

export function diskNodes(live: string, nodes: readonly BlockNode[]): readonly DiskNode[] {
  return writableDisks(live).map(({ target, element }) => {
    const index = element.children.find(({ name }) => name === 'source')?.attributes['index'];
    // Recent versions of libvirt omit the format node of a raw disk.
    const [top = fail(`QEMU has no block node for ${target}`)] = ['format', 'slice-sto', 'storage'].flatMap(
      (layer) => nodes.filter((node) => node['node-name'] === `libvirt-${index}-${layer}`),
    );
    return { target, node: top['node-name'], size: top.image['virtual-size'] };
  });
}

/** Returns a function that names the qcow2 node to which the job copies the blocks of a disk. */
export async function scratchNodes(context: Context): Promise<(target: string) => string> {
  const job =
    readTree(await run(context, virsh(context, 'backup-dumpxml'))) ?? fail('there is no backup job');
  return (target) =>
    `libvirt-${descendants(job, 'disk').find(({ attributes }) => attributes['name'] === target)?.attributes['index']}-format`;
}
