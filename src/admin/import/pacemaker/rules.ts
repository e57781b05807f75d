/** Evaluates rules and attribute sets. Picket has no rules, so only those whose result cannot change are converted. */
import { childrenOf, type Element, Refusal } from './document.ts';
import { TrackedPairs } from './reads.ts';
import { durationOf, scoreOf } from './values.ts';

export type Pairs = ReadonlyMap<string, string>;

export interface RuleContext {
  /** Returns a node attribute. Throws Refusal if its value is only known at run time. */
  attribute(expression: Element, name: string): string | undefined;
  readonly agent?: Readonly<Record<'class' | 'provider' | 'type', string>>;
  readonly operation?: { readonly name: string; readonly interval: number };
}

/** Throws Refusal. */
export function holds(rule: Element, context: RuleContext): boolean {
  const { name, attributes } = rule;
  switch (name) {
    case 'rule': {
      const results = rule.children.map((child) => holds(child, context));
      return attributes['boolean-op'] === 'or' && results.length > 0
        ? results.includes(true)
        : !results.includes(false);
    }
    case 'expression':
      return compare(rule, context.attribute(rule, attributes['attribute'] ?? ''));
    case 'rsc_expression':
      return Object.entries(context.agent ?? {}).every(
        ([key, value]) => (attributes[key] ?? value) === value,
      );
    case 'op_expression': {
      const { operation } = context;
      const interval = durationOf(rule, 'interval', attributes['interval']) ?? operation?.interval;
      return operation?.name === attributes['name'] && operation?.interval === interval;
    }
    default:
      throw new Refusal(
        rule,
        'Picket has no rules that depend on the date or time. Remove the rule, or use a systemd timer',
      );
  }
}

function compare(expression: Element, actual: string | undefined): boolean {
  const { operation = '', value = '', type, 'value-source': source = 'literal' } = expression.attributes;
  if (source !== 'literal')
    throw new Refusal(expression, 'value-source is not supported. Use a literal value');
  if (operation === 'defined' || operation === 'not_defined')
    return (actual !== undefined) === (operation === 'defined');
  if (actual === undefined) return operation === 'ne';
  const isNumeric =
    type === undefined ? !['eq', 'ne'].includes(operation) : type !== 'string' && type !== 'version';
  const order =
    isNumeric && !Number.isNaN(Number(actual) - Number(value))
      ? Number(actual) - Number(value)
      : actual.toLowerCase().localeCompare(value.toLowerCase(), 'en', { numeric: type === 'version' });
  return (
    { eq: order === 0, ne: order !== 0, lt: order < 0, lte: order <= 0, gt: order > 0, gte: order >= 0 }[
      operation
    ] === true
  );
}

/**
 * Merges the attribute sets of the owners. An earlier owner takes precedence, and then a higher score. `contexts` has one
 * entry for each node. Throws Refusal if a set applies to only some of them.
 */
export function pairsOf(
  owners: readonly (Element | undefined)[],
  tag: string,
  contexts: readonly RuleContext[],
  rename = (name: string): string => name,
): Pairs {
  const pairs = new Map<string, Element[]>();
  for (const set of owners.flatMap((owner) =>
    childrenOf(owner, tag).toSorted((a, b) => rankOf(b) - rankOf(a)),
  )) {
    const rules = childrenOf(set, 'rule');
    const results = new Set(
      rules.length === 0 ? [true] : contexts.map((context) => rules.some((rule) => holds(rule, context))),
    );
    if (results.size > 1)
      throw new Refusal(
        set,
        'its values apply to only some nodes, but Picket uses the same values on all nodes. Make the nodes identical, for example by renaming an interface',
      );
    if (results.has(false)) continue;
    if (childrenOf(set, 'attributes').length > 0)
      throw new Refusal(
        set,
        'this is the syntax of Pacemaker 0.6. Update it with: cibadmin --upgrade --force',
      );
    for (const pair of childrenOf(set, 'nvpair')) {
      const { name = '', value = '#default' } = pair.attributes;
      if (value !== '#default') pairs.getOrInsert(rename(name), []).push(pair);
    }
  }
  return new TrackedPairs(pairs);
}

function rankOf({ attributes }: Element): number {
  return attributes['id'] === 'cib-bootstrap-options'
    ? Number.MAX_SAFE_INTEGER
    : scoreOf(attributes['score']);
}
