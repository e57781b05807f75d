/** Records which settings of a CIB the conversion reads, so that all others can be reported (unread.ts). */
import type { XmlNode } from '#src/base/xml/tree.ts';

/** Each import has its own elements, so imports do not affect each other. */
const readAttributes = new WeakMap<XmlNode, Set<string | symbol>>();
const isPairRead = new WeakMap<XmlNode, boolean>();

/** Returns a copy of the element that records every access to one of its attributes. */
export function tracked(element: XmlNode): XmlNode {
  const names = new Set<string | symbol>();
  const attributes = new Proxy(element.attributes, {
    get(target, name) {
      names.add(name);
      return Reflect.get(target, name);
    },
  });
  const copy = { ...element, attributes };
  readAttributes.set(copy, names);
  return copy;
}

/** Empty if nothing but the ID was read, because the conversion has then skipped the whole element on purpose. */
export function unreadAttributes(element: XmlNode): readonly string[] {
  const names = new Set(readAttributes.get(element)).add('id');
  return names.size === 1 ? [] : Object.keys(element.attributes).filter((name) => !names.has(name));
}

/** False for an `<nvpair>` that never applies, because another one takes precedence or its rule does not hold. */
export function isUnreadPair(pair: XmlNode): boolean {
  return isPairRead.get(pair) === false;
}

/** The values of `<nvpair>` elements. A lookup by name reads one of them, and a loop over the entries reads all. */
export class TrackedPairs extends Map<string, string> {
  readonly #sources: ReadonlyMap<string, readonly XmlNode[]>;

  /** The first element of each name applies, and overrides the others. */
  constructor(sources: ReadonlyMap<string, readonly XmlNode[]>) {
    super([...sources].map(([name, [pair]]) => [name, pair?.attributes['value'] ?? '']));
    this.#sources = sources;
    for (const [pair] of sources.values())
      if (pair !== undefined && !isPairRead.has(pair)) isPairRead.set(pair, false);
  }

  override get(name: string): string | undefined {
    this.#record(name);
    return super.get(name);
  }

  override has(name: string): boolean {
    this.#record(name);
    return super.has(name);
  }

  override [Symbol.iterator](): MapIterator<[string, string]> {
    for (const name of this.keys()) this.#record(name);
    return this.entries();
  }

  #record(name: string): void {
    for (const pair of this.#sources.get(name) ?? []) isPairRead.set(pair, true);
  }
}
