/** Reads the nodes and the cluster properties of a CIB. */
import { childrenOf, type Element, idOf, Refusal, type Report } from './document.ts';
import { type Pairs, pairsOf, type RuleContext } from './rules.ts';
import { isTrue } from './values.ts';

export interface CibNode extends RuleContext {
  readonly name: string;
  readonly element: Element;
}

export interface Cluster {
  readonly configuration: Element;
  readonly nodes: readonly CibNode[];
  /** Properties that were renamed from `stonith-*` are listed under `fencing-*`. */
  readonly properties: Pairs;
  readonly report: Report;
  /** Returns a child of `<configuration>`. */
  section(name: string): Element | undefined;
}

const MAX_NODES = 16;
const SECTIONS = [
  'crm_config',
  'nodes',
  'resources',
  'constraints',
  'rsc_defaults',
  'op_defaults',
  'fencing-topology',
  'tags',
];
const OTHER_SECTIONS: Readonly<Record<string, string>> = {
  alerts:
    'not converted, because alert agents expect the variables of Pacemaker. Use <notify> (docs/notify.md)',
  acls: 'not converted. Every user can read the status, and members of the "picket" group can run all commands',
};

/** Throws Refusal. */
export function readCluster(configuration: Element, report: Report): Cluster {
  const section = (name: string): Element | undefined => childrenOf(configuration, name)[0];
  for (const element of configuration.children.filter(
    ({ name, children }) => !SECTIONS.includes(name) && children.length > 0,
  ))
    if (Object.hasOwn(OTHER_SECTIONS, element.name))
      report.note(element, OTHER_SECTIONS[element.name] ?? '', { impact: 'behavior' });
    else report.refuse(element, 'this section is unknown, so it cannot be converted');
  const nodes = readNodes(section('nodes') ?? configuration, report);
  const properties = pairsOf([section('crm_config')], 'cluster_property_set', nodes, (name) =>
    name.replace(/^stonith-/, 'fencing-'),
  );
  return { configuration, nodes, properties, report, section };
}

function readNodes(section: Element, report: Report): readonly CibNode[] {
  const { remote = [], member = [] } = Object.groupBy(childrenOf(section, 'node'), ({ attributes }) =>
    attributes['type'] === 'remote' ? 'remote' : 'member',
  );
  for (const element of remote)
    report.refuse(element, 'Picket has no remote nodes. Make the host a full node, or remove it');
  if (member.length === 0 || member.length > MAX_NODES)
    throw new Refusal(section, `Picket requires 1 to ${MAX_NODES} nodes, but the CIB has ${member.length}`);
  const all = member.map((element) => {
    const name = element.attributes['uname'] ?? idOf(element);
    const own = pairsOf([element], 'instance_attributes', []);
    if (isTrue(own.get('standby')))
      report.note(
        element,
        `${name} is in standby, but Picket will start services on it. Bring it online before the switch`,
        { impact: 'behavior' },
      );
    if (isTrue(own.get('maintenance')))
      report.note(
        element,
        `${name} is in maintenance, which is not converted. Picket will manage its services`,
        { impact: 'behavior' },
      );
    return {
      name,
      element,
      attributes: new Map([...own, ['#uname', name], ['#id', idOf(element)], ['#kind', 'cluster']]),
    };
  });
  return all.map(({ name, element, attributes }) => ({
    name,
    element,
    attribute(expression, wanted) {
      if (all.some((node) => node.attributes.has(wanted))) return attributes.get(wanted);
      throw new Refusal(
        expression,
        `the node attribute ${wanted} is not set permanently on any node, and Picket has no run-time attributes. Remove the rule, and use a <health> script instead`,
      );
    },
  }));
}
