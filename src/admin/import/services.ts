/** Converts haresources to `<rm>`. Each line becomes a service that prefers the node listed on that line. */
import { suggestion } from '#src/base/suggest.ts';
import { COMMENT_HINT, type Findings, hinted, type Place } from './findings.ts';
import type { HaCf } from './ha-cf.ts';
import { readGroups, type SourceText } from './ha-cf-lines.ts';
import { isMark } from './remarks.ts';
import { convertScript, isScript, type ScriptResource } from './resource-scripts.ts';
import { arrange, type Leaf } from './resource-tree.ts';
import type { XmlText } from './xml-text.ts';

interface Line {
  readonly node: string;
  readonly resources: readonly ScriptResource[];
  readonly place: Place;
}

/** Resources that do not indicate the purpose of a service. */
const MINOR = /^(MailTo|AudibleAlarm|WinPopup|Delay|SendArp|portblock|IPsrcaddr)/;

export function convertServices(
  haCf: HaCf,
  source: SourceText | undefined,
  systemd: boolean,
  findings: Findings,
): XmlText {
  const lines = source === undefined ? [] : readLines(haCf, source, systemd, findings);
  const shared = sharedScripts(lines, findings);
  reportDoubles(lines, findings);
  const names = createNames();
  const services = lines.map((line) => {
    const name = names('service', serviceName(line));
    const leaves = line.resources.map((resource) => toLeaf(resource, shared, names));
    return {
      name: 'service',
      attributes: { name, domain: domainName(line.node) },
      children: arrange(leaves),
    };
  });
  const failback = haCf.autoFailback?.value ?? 'on';
  const place = haCf.autoFailback?.place ?? { file: haCf.file, line: undefined };
  if (lines.length > 0) {
    if (haCf.autoFailback === undefined)
      findings.note(place, 'auto_failback is not set; Heartbeat\'s default, legacy, was converted to "on"');
    if (failback === 'on')
      findings.note(
        place,
        'services fail back after their node has been a member for 60 s (failback_delay); Heartbeat did not wait',
      );
    noteMonitoring(lines, findings, source?.file ?? '');
  }
  const domains = [...new Set(lines.map(({ node }) => node))].map((node) => domain(node, haCf));
  const definitions = [...shared.values()];
  return {
    name: 'rm',
    attributes: { auto_failback: failback },
    children: [
      ...(domains.length === 0 ? [] : [{ name: 'failoverdomains', children: domains }]),
      ...(definitions.length === 0 ? [] : [{ name: 'resources', children: definitions }]),
      ...services,
    ],
  };
}

function readLines(haCf: HaCf, source: SourceText, systemd: boolean, findings: Findings): readonly Line[] {
  const nodes = haCf.nodes.map(({ value }) => value);
  return readGroups(source).flatMap(({ args: [first = '', ...rest], place }) => {
    const node = nodes.find((name) => name.toLowerCase() === first.toLowerCase());
    if (node === undefined) {
      const message = `"${first}" is not a node in ${haCf.file}`;
      if (isMark(first)) {
        findings.problem(place, `${message}; ${COMMENT_HINT}`);
        return [];
      }
      if (isScript(first)) {
        const [script = ''] = first.split('::');
        findings.problem(
          place,
          `"${script}" is not a node in ${haCf.file}; if it continues the previous line, end that line with a backslash`,
        );
        return [];
      }
      if (haCf.hasAllNodes) findings.problem(place, hinted(message, suggestion(first, nodes)));
    }
    const mark = rest.findIndex(isMark);
    const args = mark === -1 ? rest : rest.slice(0, mark);
    if (mark !== -1)
      findings.problem(place, `"${rest[mark]}" is neither an address nor a script; ${COMMENT_HINT}`);
    const resources = args.flatMap((word) => {
      const result = convertScript(word, systemd);
      if ('problem' in result) findings.problem(place, result.problem);
      else if (result.note !== undefined) findings.note(place, result.note);
      return 'resource' in result ? [result.resource] : [];
    });
    if (rest.length === 0) findings.problem(place, `the line for ${first} has no resources`);
    return node === undefined || resources.length === 0 ? [] : [{ node, resources, place }];
  });
}

/** Scripts that appear on several lines and are therefore defined once, keyed by {@link keyOf}. */
function sharedScripts(lines: readonly Line[], findings: Findings): ReadonlyMap<string, XmlText> {
  const shared = new Map<string, XmlText>();
  const first = new Map<string, Place>();
  for (const { resources, place } of lines) {
    for (const resource of resources) {
      if (resource.type !== 'script') continue;
      const key = keyOf(resource);
      const before = first.get(key);
      if (before === undefined) first.set(key, place);
      else if (before !== place) {
        shared.set(key, { name: 'script', attributes: { name: resource.name, ...resource.attributes } });
        const message = `the script ${resource.name} is shared by the services on lines ${before.line} and ${place.line}; if both run on one node, the script keeps running until both services have stopped`;
        findings.note(place, message);
      }
    }
  }
  return shared;
}

/** Reports resources that are in two services, or twice in one. */
function reportDoubles(lines: readonly Line[], findings: Findings): void {
  const seen = new Map<string, Place>();
  for (const { resources, place } of lines) {
    for (const resource of resources) {
      const { type, name } = resource;
      const key = keyOf(resource);
      const before = seen.get(key);
      seen.set(key, before ?? place);
      if (before === undefined || type === 'ocf' || (type === 'script' && before !== place)) continue;
      const where = before === place ? 'used twice on this line' : `already used on line ${before.line}`;
      findings.problem(
        place,
        `${type} ${name} is ${where}; in Picket it can be used only once, in one service`,
      );
    }
  }
}

function keyOf({ type, attributes }: ScriptResource): string {
  return JSON.stringify([type, attributes]);
}

function toLeaf(
  resource: ScriptResource,
  shared: ReadonlyMap<string, XmlText>,
  names: (type: string, preferred: string) => string,
): Leaf {
  const { type, attributes } = resource;
  if (shared.has(keyOf(resource))) return { type, name: type, attributes: { ref: resource.name } };
  const { agent, ...rest } = attributes;
  if (type === 'ip') return { type, name: type, attributes };
  const name = names(type, resource.name);
  return { type, name: type, attributes: { name, agent, ...rest } };
}

/** Names a service after its last program or, failing that, its storage or its first address. */
function serviceName({ resources }: Line): string {
  const useful = resources.filter(({ name }) => !MINOR.test(name));
  const last = useful.findLast(({ type }) => type === 'script' || type === 'systemd');
  const program = last ?? useful.findLast(({ type, name }) => type === 'ocf' && !/^(ip|fs)-/.test(name));
  const found = program ?? useful.findLast(({ type }) => type !== 'ip') ?? useful[0] ?? resources[0];
  const name = found?.name ?? 'service';
  return found?.type === 'ip' ? `ip-${name}` : name;
}

function domainName(node: string): string {
  return `prefer_${node}`;
}

/** An unrestricted failover domain that prefers `node`, followed by the other nodes in ha.cf order. */
function domain(node: string, { nodes }: HaCf): XmlText {
  const others = nodes.map(({ value }) => value).filter((name) => name !== node);
  const members = [node, ...others].map((name, index) => {
    return { name: 'failoverdomainnode', attributes: { name, priority: String(index + 1) } };
  });
  const attributes = { name: domainName(node), ordered: '1', restricted: '0' };
  return { name: 'failoverdomain', attributes, children: members };
}

function noteMonitoring(lines: readonly Line[], findings: Findings, file: string): void {
  const place = { file, line: undefined };
  findings.note(
    place,
    'Heartbeat did not monitor resources; Picket monitors them and restarts them if they fail (recovery="restart")',
  );
  const all = lines.flatMap(({ resources }) => resources);
  if (all.some(({ type }) => type === 'lvm'))
    findings.note(
      place,
      'Heartbeat allowed any host to activate a volume group; the lvm resource protects it with a tag, which requires volume_list in lvm.conf (docs/agents.md)',
    );
  const scripts = [...new Set(all.filter(({ type }) => type === 'script').map(({ name }) => name))];
  if (scripts.length === 0) return;
  findings.note(
    place,
    `scripts are assumed to be in /etc/init.d (Heartbeat searched /etc/ha.d/resource.d first). Their status action must exit with 0 when running and 3 when stopped; verify this for ${scripts.join(', ')}. If the host uses systemd units instead, import with --systemd`,
  );
}

/** Assigns names that are unique within each type. */
function createNames(): (type: string, preferred: string) => string {
  const taken = new Set<string>();
  return (type, preferred) => {
    let name = preferred;
    for (let count = 2; taken.has(`${type} ${name}`); count += 1) name = `${preferred}-${count}`;
    taken.add(`${type} ${name}`);
    return name;
  };
}
