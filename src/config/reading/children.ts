/** Groups the children of an element by name and reports those that are not allowed there. */
import { didYouMean, suggestion } from '#src/base/suggest.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import type { ElementRule } from '../grammar/rules.ts';
import { parseFlag } from './attribute-values.ts';
import type { Problems } from './problems.ts';

/** Returns the children by name, in file order. An ignored name causes a warning, an unknown name an error. */
export function readChildren<N extends string>(
  element: XmlElement,
  rule: Pick<ElementRule<N>, 'children' | 'ignored'>,
  problems: Problems,
): Readonly<Record<N, readonly XmlElement[]>> {
  const names = Object.keys(rule.children);
  const found = new Map<string, XmlElement[]>(names.map((name) => [name, []]));
  for (const child of element.children) {
    const list = found.get(child.name);
    if (list !== undefined) list.push(child);
    else if (Object.hasOwn(rule.ignored, child.name)) {
      problems.warning(child, `<${child.name}> is ignored: ${rule.ignored[child.name]}`);
    } else {
      const near = didYouMean(child.name, [...names, ...Object.keys(rule.ignored)]);
      const allowed =
        names.length === 0 ? 'no child elements are allowed here' : suggestion(child.name, names);
      problems.structural(child, `unknown element <${child.name}> in <${element.name}>`, near ?? allowed);
    }
  }
  return Object.fromEntries(found) as Record<N, XmlElement[]>;
}

/** Returns the first element and reports any others as duplicates. */
export function single(elements: readonly XmlElement[], problems: Problems): XmlElement | undefined {
  const [first, ...more] = elements;
  for (const element of more) {
    problems.structural(element, `duplicate <${element.name}>`, `the first one is on line ${first?.at.line}`);
  }
  return first;
}

/**
 * Merges the attributes and children of repeated elements. This matches cman and rgmanager, which queried each
 * attribute by its path. Conflicting attributes are an error, unless the rule ignores them.
 */
export function together(
  elements: readonly XmlElement[],
  problems: Problems,
  rule: Pick<ElementRule, 'attributes'> = { attributes: {} },
): XmlElement | undefined {
  const [first, ...more] = elements;
  if (first === undefined || more.length === 0) return first;
  const attributes = new Map(first.attributes);
  for (const element of more) {
    for (const [name, attribute] of element.attributes) {
      if (rule.attributes[name]?.ignored !== undefined && attributes.has(name)) continue;
      const before = attributes.get(name);
      if (before === undefined || before.value.trim() === '') attributes.set(name, attribute);
      else if (attribute.value.trim() !== '' && !isSameValue(before.value, attribute.value)) {
        const message = `<${element.name}>: ${name}="${attribute.value}" conflicts with "${before.value}" on line ${before.at.line}`;
        problems.error({ ...element, at: attribute.at }, message, 'keep one of them');
      }
    }
  }
  return { ...first, attributes, children: elements.flatMap(({ children }) => children) };
}

function isSameValue(a: string, b: string): boolean {
  const flag = parseFlag(a.trim());
  return a.trim() === b.trim() || (flag !== undefined && flag === parseFlag(b.trim()));
}

/** Reports the children of an element that must be empty. */
export function expectNoChildren(element: XmlElement, problems: Problems): void {
  readChildren(element, { children: {}, ignored: {} }, problems);
}
