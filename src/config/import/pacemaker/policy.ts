/** Converts the scores and meta-attributes of a service's resources to its failover domain, failback and recovery. */
import type { XmlText } from '../xml-text.ts';
import type { Cluster } from './cluster.ts';
import { childrenOf } from './document.ts';
import type { Member, Service } from './grouping.ts';
import { losesMigration } from './guests.ts';
import { seconds } from './operations.ts';
import { pairsOf } from './rules.ts';
import { addScores, durationOf, INFINITY, isTrue, scoreOf } from './values.ts';

type Attributes = NonNullable<XmlText['attributes']>;

export interface Domain {
  readonly restricted: boolean;
  /** The nodes by rank, best first. */
  readonly ranks: readonly (readonly string[])[];
}

/** The domain is undefined if all nodes are allowed and equal. */
export function placementOf(
  { members, allowed, everywhere }: Service,
  cluster: Cluster,
): { readonly domain: Domain | undefined; readonly failsBack: boolean } {
  const scoreOn = (node: string): number =>
    everywhere ? 0 : members.map(({ scores }) => Math.max(0, scores.get(node) ?? 0)).reduce(addScores, 0);
  const ranks = [...Map.groupBy(allowed, scoreOn)].sort(([a], [b]) => b - a);
  const restricted = allowed.length < cluster.nodes.length;
  const stickiness = members
    .map(({ primitive }) =>
      scoreOf(
        primitive.meta.get('resource-stickiness') ?? cluster.properties.get('default-resource-stickiness'),
      ),
    )
    .reduce(addScores, 0);
  const restartsToMove = members.some(({ primitive, leaf }) => losesMigration(primitive, leaf?.type));
  const [[best = 0] = [], [second] = []] = ranks;
  return {
    domain:
      restricted || ranks.length > 1 ? { restricted, ranks: ranks.map(([, nodes]) => nodes) } : undefined,
    failsBack: !restartsToMove && second !== undefined && best > addScores(second, stickiness),
  };
}

const ON_FAIL_NOTES: Readonly<Record<string, string>> = {
  ignore: 'the resource is restarted',
  block: 'the service is stopped and disabled',
  fence: 'the service moves to another node, and no node is fenced',
  standby: 'only this service moves to another node',
  demote: 'the service is restarted',
};

/** `canFence` is whether Pacemaker and the new configuration can both fence every node. Throws Refusal. */
export function recoveryOf({ members: all }: Service, cluster: Cluster, canFence: boolean): Attributes {
  const members = all.filter(({ leaf }) => leaf !== undefined);
  const onFail = (operation: string): readonly string[] =>
    members.flatMap(({ operations }) =>
      operations.flatMap(({ name, onFail: value }) =>
        name === operation && value !== undefined ? value : [],
      ),
    );
  for (const member of members) review(member, cluster);
  const numbers = (name: string): readonly number[] =>
    members.map(({ primitive }) => scoreOf(primitive.meta.get(name)));
  const threshold = Math.min(INFINITY, ...numbers('migration-threshold').filter((count) => count > 0));
  const expiry = Math.max(
    ...members.map(
      ({ primitive: { element, meta } }) =>
        durationOf(element, 'failure-timeout', meta.get('failure-timeout')) ?? 0,
    ),
  );
  const priority = Math.min(10_000, Math.max(...numbers('priority')));
  const responses = onFail('monitor');
  const disables = responses.includes('stop') || responses.includes('block');
  const relocates = threshold === 1 || responses.includes('fence') || responses.includes('standby');
  const isLimited = !disables && !relocates && threshold < INFINITY;
  return {
    recovery: disables ? 'disable' : relocates ? 'relocate' : undefined,
    max_restarts: isLimited ? String(threshold - 1) : undefined,
    restart_expire_time: isLimited && expiry > 0 ? seconds(expiry) : undefined,
    on_stop_failure: canFence && onFail('stop').every((value) => value === 'fence') ? 'fence' : undefined,
    priority: priority > 0 ? String(priority) : undefined,
  };
}

function review({ primitive, operations }: Member, { report, properties, nodes }: Cluster): void {
  const { element, group, template, meta } = primitive;
  if (!isTrue(meta.get('is-managed'), true) || isTrue(meta.get('maintenance')))
    report.note(
      group ?? element,
      'it is unmanaged in Pacemaker, but Picket will manage it, and start it if it is stopped. To prevent the start, set autostart="no"',
    );
  for (const { name, onFail = 'restart' } of operations) {
    const isConverted =
      onFail === 'restart' ||
      (name === 'monitor' && onFail === 'stop') ||
      (name === 'stop' && ['block', 'fence'].includes(onFail));
    const instead =
      (name === 'monitor' && Object.hasOwn(ON_FAIL_NOTES, onFail) && ON_FAIL_NOTES[onFail]) ||
      "Picket's default applies";
    if (!isConverted)
      report.note(element, `on-fail="${onFail}" of its ${name} operation has no equivalent, so ${instead}`);
  }
  const [utilization] = [element, template, group].flatMap((owner) => childrenOf(owner, 'utilization'));
  if (utilization === undefined || (properties.get('placement-strategy') ?? 'default') === 'default') return;
  const custom = [...pairsOf([element, template, group], 'utilization', nodes).keys()].filter(
    (name) => !/cpu|mem|ram|core/i.test(name),
  );
  if (custom.length > 0)
    report.refuse(
      element,
      `Picket has no utilization limit such as ${custom.join(', ')}. Use anti-colocations instead`,
    );
  else
    report.note(
      element,
      'its utilization is not converted. To limit the guests on a node to its memory, set overcommit="1.0" in <rm>',
    );
}
