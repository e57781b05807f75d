/** The building blocks of the allow-list from which a stand-in is derived. */
import type { XmlNode } from '#src/config/xml/tree.ts';

/** Returns the stand-in's version of an element, if it has one. `omit` names what is neither tried nor checked. */
export type Rule = (node: XmlNode, omit: (what: string) => void) => XmlNode | undefined;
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

/** For an element that needs nothing from the host, or whose needs have a direct check. */
export const drop: Rule = () => undefined;

/** Applies the rules to the children. A child without a rule is omitted and named, unless there is a `fallback`. */
export function childrenOf(
  parent: XmlNode,
  rules: Rules,
  omit: Parameters<Rule>[1],
  fallback?: Rule,
): readonly XmlNode[] {
  return parent.children.flatMap((child) => {
    const rule = Object.hasOwn(rules, child.name) ? rules[child.name] : fallback;
    if (rule !== undefined && !child.name.includes(':')) return rule(child, omit) ?? [];
    omit(`<${child.name}>${['domain', 'devices'].includes(parent.name) ? '' : ` in <${parent.name}>`}`);
    return [];
  });
}

/** Copies an element. A later libvirt may add attributes that name a file, so paths and URLs are never copied. */
export function copy(rules: Rules = {}, fallback?: Rule): Rule {
  return (node, omit) => {
    if (node.text.includes('/')) return void omit(`<${node.name}>`);
    const attributes = Object.entries(node.attributes).filter(([name, value]) => {
      const isPlain = !name.includes(':') && !value.includes('/');
      if (!isPlain) omit(`${name} of <${node.name}>`);
      return isPlain;
    });
    const children = childrenOf(node, rules, omit, fallback);
    return { ...node, attributes: Object.fromEntries(attributes), children };
  };
}

/** For an element whose descendants only configure the virtual hardware. */
export const settings: Rule = copy({}, (node, omit) => settings(node, omit));

/** Copies only these attributes, and no content. */
export function only(names: string): Rule {
  return (node) => element(node.name, attributesOf(node, names));
}
