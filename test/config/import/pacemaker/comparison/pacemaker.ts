/** Runs Pacemaker's scheduler on a CIB, with a generated status section. crm_simulate reads and writes only files. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { idOf } from '#src/admin/import/pacemaker/document.ts';
import { descendants, find, parseTree, renderTree, type XmlNode } from '#src/base/xml/tree.ts';
import { valueIn } from '../constraints.ts';
import type { Incident, Outcome } from './outcome.ts';

export interface Pacemaker {
  /** The agents that publish a node's connectivity. */
  readonly connectivity: readonly string[];
  /** Pacemaker detects a failure only if the resource has a recurring monitor. */
  isMonitored(resource: string, node: string): boolean;
  after(incident: Incident): Outcome;
}

interface Settled extends Outcome {
  readonly cib: XmlNode;
  readonly actions: readonly XmlNode['attributes'][];
}

/** The score that DRBD's agent sets for an UpToDate copy. */
const PROMOTION_SCORE = '10000';
/** With an older feature set, the scheduler ignores the fail counts that crm_simulate writes. */
const FEATURE_SET = '3.1.0';
const WITHOUT_MIGRATION = /^(?!ocf:)|:(?:IPaddr2?|Filesystem|LVM-activate)$/;
const MAX_TRANSITIONS = 8;
/** Without these settings, Pacemaker manages all nodes and resources, as Picket does. crm_simulate cannot unfence. */
const REMOVED = /^(?:(?:maintenance-mode|maintenance|standby|is-managed(?:-default)?)=.*|\w+=unfencing)$/;

export function startPacemaker(text: string): Pacemaker {
  const root = parseTree(
    text,
    ({ name, attributes }) =>
      name !== 'status' &&
      !(name === 'nvpair' && REMOVED.test(`${attributes['name']}=${attributes['value']}`)),
  ) as XmlNode;
  const primitives = descendants(root, 'primitive');
  const sources = new Map(primitives.flatMap((one) => connectivityOf(one).map((pair) => [idOf(one), pair])));
  const attributes = [
    ...primitives.map((one) => [`master-${idOf(one)}`, PROMOTION_SCORE] as const),
    ...sources.values(),
  ];
  const booted = settle(withStatus(withFenceDevice(root), new Map(attributes)));
  const monitorOf = (resource: string, node: string) =>
    booted.actions.findLast((one) => one['resource'] === resource && one['node'] === node && one['interval']);
  return {
    connectivity: [...sources.keys()],
    isMonitored: (resource, node) => monitorOf(resource, node)?.['op'] === 'monitor',
    after(incident) {
      const { cib } = booted;
      switch (incident.kind) {
        case 'boot':
          return booted;
        case 'switch':
          return { ...booted, startsOf: () => 0 };
        case 'loss':
          return settle(cib, `--node-fail=${incident.node}`);
        case 'standby':
          return settle(withAttribute(cib, incident.node, 'standby', 'on'));
        case 'disconnection':
          return settle(withAttribute(cib, incident.node, sources.get(incident.resource)?.[0] ?? '', '0'));
        case 'failure': {
          const { resource, node } = incident;
          return settle(
            cib,
            `--op-inject=${resource}_monitor_${monitorOf(resource, node)?.['interval']}@${node}=7`,
          );
        }
      }
    },
  };
}

/** Returns the attribute that a connectivity agent sets on a healthy node, or nothing for other agents. */
function connectivityOf(primitive: XmlNode): readonly (readonly [name: string, value: string])[] {
  const parameter = (name: string) => valueIn(primitive, 'instance_attributes', name);
  const { type = '' } = primitive.attributes;
  if (!/^(?:pingd?|ethmonitor)$/.test(type)) return [];
  const name =
    parameter('name') ?? (type === 'ethmonitor' ? `ethmonitor-${parameter('interface')}` : 'pingd');
  const targets = parameter('host_list')?.match(/\S+/g)?.length ?? 1;
  return [[name, String(targets * Number(parameter('multiplier') ?? 1))]];
}

function element(name: string, attributes: XmlNode['attributes'], ...children: readonly XmlNode[]): XmlNode {
  return { name, attributes, children, text: '', line: 0 };
}

function rewrite(node: XmlNode, change: (one: XmlNode) => XmlNode): XmlNode {
  return change({ ...node, children: node.children.map((child) => rewrite(child, change)) });
}

/** Pacemaker starts nothing while fencing is enabled without a device. */
function withFenceDevice(cib: XmlNode): XmlNode {
  if (descendants(cib, 'primitive').some(({ attributes }) => attributes['class'] === 'stonith')) return cib;
  const device = element('primitive', { id: 'supplied-fencing', class: 'stonith', type: 'fence_ipmilan' });
  return rewrite(cib, (one) =>
    one.name === 'resources' ? { ...one, children: [...one.children, device] } : one,
  );
}

function pairOf(node: string, name: string, value: string): XmlNode {
  return element('nvpair', { id: `status-${node}-${name}`, name, value });
}

function withStatus(cib: XmlNode, attributes: ReadonlyMap<string, string>): XmlNode {
  const nodes = find(cib, 'configuration', 'nodes', 'node');
  const states = nodes.map(({ attributes: { id = '', uname = '' } }) => {
    const pairs = [...attributes].map(([name, value]) => pairOf(uname, name, value));
    return element(
      'node_state',
      { id, uname, in_ccm: 'true', crmd: 'online', join: 'member', expected: 'member' },
      element(
        'transient_attributes',
        { id },
        element('instance_attributes', { id: `status-${uname}` }, ...pairs),
      ),
    );
  });
  const { 'dc-uuid': _, 'execution-date': __, ...own } = cib.attributes;
  const versions = { admin_epoch: '0', epoch: '1', num_updates: '0' };
  return element(
    'cib',
    { ...versions, ...own, 'have-quorum': '1', crm_feature_set: FEATURE_SET },
    ...cib.children,
    element('status', {}, ...states),
  );
}

function withAttribute(cib: XmlNode, node: string, name: string, value: string): XmlNode {
  return rewrite(cib, (one) => {
    if (one.name !== 'instance_attributes' || idOf(one) !== `status-${node}`) return one;
    const others = one.children.filter(({ attributes }) => attributes['name'] !== name);
    return { ...one, children: [...others, pairOf(node, name, value)] };
  });
}

/** Executes transitions until the scheduler has nothing left to do. `event` applies to the first one. */
function settle(initial: XmlNode, ...event: readonly string[]): Settled {
  const actions: XmlNode['attributes'][] = [];
  let cib = initial;
  for (let count = 0; count < MAX_TRANSITIONS; count++) {
    const { result, next } = transition(cib, count === 0 ? event : []);
    const executed = find(result, 'transition', 'rsc_action').map(
      ({ attributes }): XmlNode['attributes'] => ({
        ...attributes,
        resource: attributes['resource']?.replace(/:\d+$/, '') ?? '',
      }),
    );
    actions.push(...executed);
    // crm_simulate has validated and upgraded the CIB. Repeating that would take half of its time.
    cib = { ...next, attributes: { ...next.attributes, 'validate-with': 'none' } };
    // The monitor of a failure that is ignored is rescheduled forever.
    if (executed.every(({ op }) => count > 0 && (op === 'monitor' || op === 'cancel')))
      return { cib, actions, ...outcomeOf(result, actions) };
  }
  throw new Error(`Pacemaker has not settled after ${MAX_TRANSITIONS} transitions ${event.join(' ')}`);
}

function transition(cib: XmlNode, options: readonly string[]): { result: XmlNode; next: XmlNode } {
  const directory = mkdtempSync(`${tmpdir()}/picket-scheduler-`);
  const saved = `${directory}/cib.xml`;
  try {
    const output = execFileSync(
      '/usr/sbin/crm_simulate',
      ['--xml-pipe', '--simulate', '--output-as=xml', `--save-output=${saved}`, ...options],
      {
        input: renderTree(cib),
        encoding: 'utf8',
        stdio: 'pipe',
        env: { CIB_shadow_dir: directory },
        maxBuffer: 2 ** 26,
      },
    );
    return { result: parseTree(output) as XmlNode, next: parseTree(readFileSync(saved, 'utf8')) as XmlNode };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function outcomeOf(result: XmlNode, actions: Settled['actions']): Outcome {
  const [status] = find(result, 'revised_cluster_status');
  const promotable = new Set(
    descendants(status, 'clone')
      .filter(({ attributes }) => attributes['multi_state'] === 'true')
      .flatMap((clone) => descendants(clone, 'resource').map(idOf)),
  );
  // The scheduler plans a migration for any agent. If the agent has no such action, it fails and causes a restart.
  const cannotMigrate = (resource: string): boolean =>
    descendants(status, 'resource').some(
      (one) => idOf(one) === resource && WITHOUT_MIGRATION.test(one.attributes['resource_agent'] ?? ''),
    );
  return {
    nodesOf: (resource) =>
      descendants(status, 'resource')
        .filter((one) => idOf(one) === resource && one.attributes['failed'] !== 'true')
        .filter(
          ({ attributes }) => attributes['role'] === (promotable.has(resource) ? 'Promoted' : 'Started'),
        )
        .flatMap((one) => find(one, 'node').map(({ attributes }) => attributes['name'] ?? '')),
    startsOf: (resource) =>
      actions.filter(
        (one) =>
          one['resource'] === resource &&
          (one['op'] === 'start' || (one['op'] === 'migrate_from' && cannotMigrate(resource))),
      ).length,
  };
}
