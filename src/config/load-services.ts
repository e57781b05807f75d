/**
 * Reads only the services of a file, for tools that display or test them. The file may lack nodes, links and fencing,
 * as in a draft or an unconverted cluster.conf.
 */
import { wrongRootHint } from '#src/base/suggest.ts';
import { findElements, type XmlAttribute, type XmlElement } from '#src/config/xml/element.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import type { AgentRegistry } from './agent.ts';
import { RM } from './grammar/services.ts';
import type { ConfigProblem, NodeConfig, ServiceConfig } from './model.ts';
import { together } from './reading/children.ts';
import { createProblems, sortProblems } from './reading/problems.ts';
import { readingOf } from './reading/read-as.ts';
import { unmask } from './secrets/masked.ts';
import { redactProblems } from './secrets/redactor.ts';
import { secretAttributes } from './secrets/secrets.ts';
import { readRm } from './services/rm.ts';

export interface ServicesOfFile {
  /** The cluster name, or an empty string if the file has none. */
  readonly cluster: string;
  /** Names of the nodes, if the file has any. */
  readonly nodes: readonly string[];
  /** Services that could be read; a resource or service with an error may be missing. */
  readonly services: readonly ServiceConfig[];
  /** Problems in `<rm>` only, in file order. If `complete` is false, the file is not XML or not a cluster.xml. */
  readonly problems: readonly ConfigProblem[];
  readonly complete: boolean;
}

/** Never throws. `file` is used only in problem messages. */
export function loadServices(text: string, file: string, agents: AgentRegistry): ServicesOfFile {
  const { root, problems: broken } = parseXml(text, file);
  const empty = { cluster: '', nodes: [], services: [], complete: false };
  if (root === undefined) return { ...empty, problems: broken };
  const problems = createProblems(file);
  if (root.name !== 'cluster') {
    const hint = wrongRootHint(root.name);
    problems.error(root, `the root element must be <cluster>, not <${root.name}>`, hint);
    return { ...empty, problems: [...broken, ...problems.list] };
  }
  const nodes = findElements(root, 'clusternodes', 'clusternode').flatMap((node) => nameOf(node) ?? []);
  const rms = findElements(root, 'rm').map(writeOutReferences);
  const { services } = readRm(
    together(rms, problems, RM),
    knownNodes(root, nodes),
    agents,
    readingOf(root),
    problems,
  );
  // Report masked secrets, because an agent would otherwise be tested with `***` as its password.
  const hidden = unmask(text, file, undefined, secretAttributes(agents)).problems;
  const ofServices = hidden.filter(({ path }) => path.startsWith('/cluster/rm/'));
  const all = sortProblems([...broken, ...problems.list, ...ofServices]);
  const cluster = root.attributes.get('name')?.value ?? '';
  return { cluster, nodes, services, problems: redactProblems(all, text, agents), complete: true };
}

/** Returns undefined if the file defines no nodes, in which case any node name is accepted. */
function knownNodes(root: XmlElement, names: readonly string[]): readonly NodeConfig[] | undefined {
  if (findElements(root, 'clusternodes').length === 0) return undefined;
  return names.map((name, index) => ({ id: index + 1, name, votes: 1, addresses: [], fence: [] }));
}

/**
 * Inlines services and guests that are used as `<service ref="web">` and defined in `<resources>`. rgmanager accepts
 * this form, although only its own test suite uses it. It is supported only here, for lenient reading, and is not
 * valid in cluster.xml. Unresolved references are left unchanged.
 */
function writeOutReferences(rm: XmlElement): XmlElement {
  const definitions = findElements(rm, 'resources')
    .flatMap(({ children }) => children)
    .filter(({ name }) => name === 'service' || name === 'vm');
  const used = new Set<XmlElement>();
  const children = rm.children.map((child) => {
    const definition = definitions.find((each) => each.name === child.name && nameOf(each) === refOf(child));
    if (definition === undefined || refOf(child) === undefined) return child;
    used.add(definition);
    return writtenOut(child, definition);
  });
  const kept = (child: XmlElement): boolean => !used.has(child) && child.name !== 'service';
  return {
    ...rm,
    children: children.map((child) =>
      child.name === 'resources' ? { ...child, children: child.children.filter(kept) } : child,
    ),
  };
}

function writtenOut(use: XmlElement, definition: XmlElement): XmlElement {
  const own = [...use.attributes].filter(([name]) => name !== 'ref');
  return {
    ...use,
    attributes: new Map<string, XmlAttribute>([...definition.attributes, ...own]),
    children: [...definition.children.filter(({ name }) => name === 'action'), ...use.children],
  };
}

function nameOf(element: XmlElement): string | undefined {
  return element.attributes.get('name')?.value;
}

function refOf(element: XmlElement): string | undefined {
  return element.attributes.get('ref')?.value;
}
