/** Nests the resources of an imported service so that they keep their order. */
import { placeOf } from '#src/config/resources/levels.ts';
import type { XmlText } from './xml-text.ts';

/** An element in `<service>`, before the resources inside it are added. */
export interface Leaf extends XmlText {
  readonly type: string;
}

interface Branch extends Leaf {
  readonly children: XmlText[];
}

/**
 * Arranges the resources of one service in a tree that starts them in the given order and stops them in reverse. Two
 * resources become siblings if their types already produce that order. Otherwise the later one becomes a child of the
 * earlier one, because a parent starts first regardless of type. Returns the children of `<service>`.
 */
export function arrange(leaves: readonly Leaf[]): readonly XmlText[] {
  const top: XmlText[] = [];
  let siblings = top;
  let parent = 'service';
  let last: Branch | undefined;
  for (const leaf of leaves) {
    if (last !== undefined && !mayFollow(last.type, leaf.type, parent)) {
      siblings = last.children;
      parent = last.type;
    }
    last = { ...leaf, children: [...(leaf.children ?? [])] };
    siblings.push(last);
  }
  return top;
}

function mayFollow(type: string, next: string, parent: string): boolean {
  const step = (op: 'start' | 'stop'): number => placeOf(op, next, parent) - placeOf(op, type, parent);
  return step('start') >= 0 && step('stop') <= 0;
}
