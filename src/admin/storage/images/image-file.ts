/** An image on the local node, and the errors that its checks share. */
import { fail, type Node } from '../node.ts';

export interface ImageFile {
  readonly node: Node;
  readonly path: string;
  readonly size: number;
  /** The first few MiB. */
  readonly head: Buffer;
}

export const COPY_AGAIN = 'Download or copy it again, and compare its checksum';

export function requireSize({ path, size }: ImageFile, needed: number, structure: string): void {
  if (size < needed)
    fail(
      `${path} is truncated: it has ${size} bytes, but its ${structure} requires at least ${needed}. ${COPY_AGAIN}`,
    );
}
