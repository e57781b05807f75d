/**
 * The building blocks of the allow-list from which a stand-in is derived. An element or a host path that no rule accounts
 * for is reported as not tested, so a rule cannot omit one silently.
 */
import type { XmlNode } from '#src/base/xml/tree.ts';

export interface Coverage {
  /** What is neither tried nor checked, as noun phrases. */
  readonly omitted: Set<string>;
  /** The elements to whose children rules have been applied. */
  readonly examined: Set<XmlNode>;
  readonly hasDirectCheck: (path: string) => boolean;
}

/** The stand-in's version of an element, or why it has none. See `irrelevant`, `checked` and `untested`. */
export type Outcome = XmlNode | 'irrelevant' | 'checked' | { readonly untested: string };
export type Rule = (node: XmlNode, coverage: Coverage) => Outcome;
export type Rules = Readonly<Record<string, Rule>>;

type Attributes = Readonly<Record<string, string | undefined>>;

export function element(
  name: string,
  attributes: Attributes = {},
  content: readonly XmlNode[] | string = [],
): XmlNode {
  const defined = Object.entries(attributes).filter(
    (pair): pair is [string, string] => pair[1] !== undefined,
  );
  const [children, text] = typeof content === 'string' ? [[], content] : [content, ''];
  return { name, attributes: Object.fromEntries(defined), children, text, line: 0 };
}

export function attributesOf(node: XmlNode | undefined, names: string): Attributes {
  return Object.fromEntries(names.split(' ').map((name) => [name, node?.attributes[name]]));
}

/** The same rule for each of the space-separated element names. */
export function each(names: string, rule: Rule): Rules {
  return Object.fromEntries(names.split(' ').map((name) => [name, rule]));
}

/** For an element that, with all its content, needs nothing from the host. */
export const irrelevant: Rule = () => 'irrelevant';

/** For an element that has a direct check. Its children need their own rules. */
export function checked(rules: Rules = {}): Rule {
  return (node, coverage) => {
    childrenOf(node, rules, coverage);
    return 'checked';
  };
}

/** For an element that is reported under this name, together with its content. */
export function untested(name: string): Rule {
  return () => ({ untested: name });
}

export function isType({ attributes }: XmlNode, ...types: readonly (string | undefined)[]): boolean {
  return types.includes(attributes['type']);
}

/** Applies the rules to the children. A child without a rule is untested, unless there is a `fallback`. */
export function childrenOf(
  parent: XmlNode,
  rules: Rules,
  coverage: Coverage,
  fallback?: Rule,
): readonly XmlNode[] {
  coverage.examined.add(parent);
  const place = ['domain', 'devices'].includes(parent.name) ? '' : ` in <${parent.name}>`;
  return parent.children.flatMap((child) => {
    const rule = Object.hasOwn(rules, child.name) ? rules[child.name] : fallback;
    const isKnown = rule !== undefined && !child.name.includes(':');
    const outcome = isKnown ? rule(child, coverage) : { untested: `<${child.name}>${place}` };
    if (outcome === 'irrelevant') return [];
    if (outcome !== 'checked' && 'untested' in outcome) {
      coverage.omitted.add(outcome.untested);
      return [];
    }
    const kept = outcome === 'checked' ? undefined : outcome;
    reportRemainder(child, kept, coverage);
    return kept ?? [];
  });
}

/** Reports the children that a rule has not examined, and the paths that it has removed without a direct check. */
function reportRemainder(node: XmlNode, kept: XmlNode | undefined, coverage: Coverage): void {
  if (!coverage.examined.has(node)) childrenOf(node, {}, coverage);
  const isLost = (value: string, used: string | undefined): boolean =>
    value.startsWith('/') && value !== used && !coverage.hasDirectCheck(value);
  if (isLost(node.text, kept?.text)) coverage.omitted.add(`<${node.name}>`);
  for (const [name, value] of Object.entries(node.attributes))
    if (isLost(value, kept?.attributes[name])) coverage.omitted.add(`${name} of <${node.name}>`);
}

/** Copies an element. A later libvirt may add attributes that name a file, so paths and URLs are never copied. */
export function copy(rules: Rules = {}, fallback?: Rule): Rule {
  return (node, coverage) => {
    if (node.text.includes('/')) return { untested: `<${node.name}>` };
    const attributes = Object.entries(node.attributes).filter(([name, value]) => {
      const isPlain = !name.includes(':') && !value.includes('/');
      if (!isPlain) coverage.omitted.add(`${name} of <${node.name}>`);
      return isPlain;
    });
    const children = childrenOf(node, rules, coverage, fallback);
    return { ...node, attributes: Object.fromEntries(attributes), children };
  };
}

/** For an element whose descendants only configure the virtual hardware. */
export const settings: Rule = copy({}, (node, coverage) => settings(node, coverage));

/** Copies only these attributes, and no text. */
export function only(names: string, rules: Rules = {}): (node: XmlNode, coverage: Coverage) => XmlNode {
  return (node, coverage) => element(node.name, attributesOf(node, names), childrenOf(node, rules, coverage));
}

/** The children that any device can have. */
export const COMMON: Rules = { ...each('address driver', settings), ...each('alias acpi boot', irrelevant) };
