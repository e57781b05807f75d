/**
 * Reads the services of a file, for tools that show or try them. The file may lack what only a cluster needs (nodes,
 * links, fencing), like one that is being written, or a cluster.conf that is not converted yet.
 */
import type { AgentRegistry } from '#src/agents/agent.ts';
import type { XmlAttribute, XmlElement } from '#src/config/xml/element.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { together } from './children.ts';
import { RM } from './grammar/services.ts';
import type { ConfigProblem, NodeConfig, ServiceConfig } from './model.ts';
import { createProblems, sortProblems } from './problems.ts';
import { readingOf } from './read-as.ts';
import { readRm } from './rm.ts';
import { unmask } from './secrets/masked.ts';
import { discreetProblems } from './secrets/redactor.ts';
import { secretAttributes } from './secrets/secrets.ts';
import { suggestion } from './suggest.ts';

export interface ServicesOfFile {
  /** The cluster's name; empty when the file gives none. */
  readonly cluster: string;
  /** Names of the nodes, if the file has any. */
  readonly nodes: readonly string[];
  /** Services that could be read; a resource or service with an error may be missing. */
  readonly services: readonly ServiceConfig[];
  /** Problems of `<rm>` alone, in the order of the file. With `complete` false the file is no XML or no cluster.xml. */
  readonly problems: readonly ConfigProblem[];
  readonly complete: boolean;
}

/** Pure; never throws. `file` only names the text in the problems. */
export function loadServices(text: string, file: string, agents: AgentRegistry): ServicesOfFile {
  const { root, problems: broken } = parseXml(text, file);
  const empty = { cluster: '', nodes: [], services: [], complete: false };
  if (root === undefined) return { ...empty, problems: broken };
  const problems = createProblems(file);
  if (root.name !== 'cluster') {
    const hint = suggestion(root.name, ['cluster']);
    problems.error(root, `the first element must be <cluster>, not <${root.name}>`, hint);
    return { ...empty, problems: [...broken, ...problems.list] };
  }
  const nodes = namesOf(root, 'clusternodes', 'clusternode');
  const rms = root.children.filter(({ name }) => name === 'rm').map(writeOutReferences);
  const { services } = readRm(
    together(rms, problems, RM),
    knownNodes(root, nodes),
    agents,
    readingOf(root),
    problems,
  );
  // Report masked secrets: an agent would be tried with `***` for its password.
  const hidden = unmask(text, file, undefined, secretAttributes(agents)).problems;
  const ofServices = hidden.filter(({ path }) => path.startsWith('/cluster/rm/'));
  const all = sortProblems([...broken, ...problems.list, ...ofServices]);
  const cluster = root.attributes.get('name')?.value ?? '';
  return { cluster, nodes, services, problems: discreetProblems(all, text, agents), complete: true };
}

/** The nodes of the file; undefined when it has none, and any name may be a node's. */
function knownNodes(root: XmlElement, names: readonly string[]): readonly NodeConfig[] | undefined {
  if (inside(root, 'clusternodes').length === 0) return undefined;
  return names.map((name, index) => ({ id: index + 1, name, votes: 1, addresses: [], fence: [] }));
}

/** Names of the grandchildren. */
function namesOf(element: XmlElement, child: string, grandchild: string): readonly string[] {
  const grandchildren = inside(element, child).flatMap((each) => inside(each, grandchild));
  return grandchildren.flatMap((each) => each.attributes.get('name')?.value ?? []);
}

function inside(element: XmlElement, name: string): readonly XmlElement[] {
  return element.children.filter((child) => child.name === name);
}

/**
 * `<service ref="web">` with `<service name="web"/>` under `<resources>`: rgmanager takes it, though only its own test
 * suite uses it. For reading such files leniently; a cluster.xml says it in one place. `<rm>` with such services and
 * guests written out where they are used. References to nothing stay as they are.
 */
function writeOutReferences(rm: XmlElement): XmlElement {
  const definitions = rm.children
    .filter(({ name }) => name === 'resources')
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
