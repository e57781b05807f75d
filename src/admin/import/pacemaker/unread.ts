/** Notes every setting that the conversion has not read, unless it makes no difference under Picket. */
import type { Cluster } from './cluster.ts';
import { childrenOf, type Element } from './document.ts';
import { isUnreadPair, unreadAttributes } from './reads.ts';
import type { Primitive } from './resources.ts';
import { isTrue } from './values.ts';

/** Facts, and the tuning and debugging of Pacemaker's own daemons. */
const WITHOUT_EFFECT = [
  ...['description', 'comment', 'notify', 'interleave', 'record-pending', 'depth'],
  ...['cluster-name', 'cluster-infrastructure', 'dc-version', 'dc-deadtime', 'last-lrm-refresh'],
  ...['expected-quorum-votes', 'have-watchdog', 'maintenance-mode', 'placement-strategy', 'enable-acl'],
  ...['cluster-recheck-interval', 'cluster-delay', 'cluster-ipc-limit', 'election-timeout', 'load-threshold'],
  ...['pe-error-series-max', 'pe-warn-series-max', 'pe-input-series-max', 'concurrent-fencing'],
  ...['transition-delay', 'crmd-transition-delay', 'trace_ra', 'trace_file'],
  // These are read whenever they apply.
  ...['promoted-max', 'master-max'],
];

/** The values that describe what Picket always does. */
const USUAL_VALUES: ReadonlyMap<string, boolean | RegExp> = new Map(
  Object.entries({
    'allow-migrate': false,
    'globally-unique': false,
    maintenance: false,
    ordered: false,
    'is-managed': true,
    critical: true,
    influence: true,
    'require-all': true,
    'start-failure-is-fatal': true,
    'startup-fencing': true,
    'stop-orphan-resources': true,
    'stop-orphan-actions': true,
    'target-role': /^started$/i,
    'multiple-active': /^stop_start$/,
    requires: /^(?:quorum|fencing|unfencing)$/,
    'start-delay': /^0[a-z]*$/,
    'stonith-action': /^reboot$/,
    'fencing-action': /^reboot$/,
    'clone-node-max': /^1$/,
    'master-node-max': /^1$/,
    'promoted-node-max': /^1$/,
  }),
);

const KINDS = {
  meta_attributes: 'meta-attributes',
  instance_attributes: 'parameters',
  cluster_property_set: 'properties',
};

/** Must run after the whole conversion. */
export function noteUnread({ configuration, report }: Cluster, primitives: readonly Primitive[]): void {
  const users = Map.groupBy(
    primitives.flatMap(({ id, element, template, group, clone }) =>
      [element, template, group, clone?.element].map((owner) => ({ id, owner })),
    ),
    ({ owner }) => owner,
  );
  function note(owner: Element, what: string, names: readonly string[]): void {
    if (names.length === 0) return;
    const resources = users.get(owner)?.map(({ id }) => id);
    report.note(owner, `these ${what} are not converted: ${[...new Set(names)].join(', ')}`, {
      impact: 'behavior',
      ...(resources && { resources }),
    });
  }
  function visit(element: Element): void {
    // A fence device is not a service under Picket, and fence-devices.ts reports its parameters.
    if (['primitive', 'template'].includes(element.name) && element.attributes['class'] === 'stonith') return;
    for (const [tag, what] of Object.entries(KINDS)) note(element, what, pairNames(element, tag));
    note(element, 'attributes', attributeNames(element));
    const operations = childrenOf(element, 'operations').flatMap(({ children }) => children);
    note(
      element,
      'settings of its operations',
      operations.flatMap((op) => [...attributeNames(op), ...pairNames(op, ...Object.keys(KINDS))]),
    );
    for (const child of element.children) if (child.name !== 'operations') visit(child);
  }
  visit(configuration);
}

function pairNames(owner: Element, ...tags: readonly string[]): readonly string[] {
  return childrenOf(owner, ...tags)
    .flatMap(({ children }) => children.filter(isUnreadPair))
    .flatMap(({ attributes: { name = '', value } }) => (matters(name, value) ? name : []));
}

function attributeNames(element: Element): readonly string[] {
  return unreadAttributes(element).filter((name) => matters(name, element.attributes[name]));
}

function matters(name: string, value = ''): boolean {
  const usual = USUAL_VALUES.get(name);
  if (usual === undefined) return !WITHOUT_EFFECT.includes(name);
  return usual instanceof RegExp ? !usual.test(value) : isTrue(value, usual) !== usual;
}
