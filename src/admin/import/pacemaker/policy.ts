/** Converts the scores and meta-attributes of a service's resources to its failover domain, failback and recovery. */
import type { Difference } from '../findings.ts';
import type { XmlText } from '../xml-text.ts';
import type { Cluster } from './cluster.ts';
import type { Links } from './dependencies.ts';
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

/** A service that follows a dependency has no choice of node. Any other service chooses for all that share its node. */
function representedBy(service: Service, { depend, isSoft, colocated }: Links): readonly Service[] {
  if (service.everywhere || (!isSoft && depend.some(({ everywhere }) => !everywhere))) return [];
  return colocated.filter((one) => one === service || service.stopped || !one.stopped);
}

/** The domain is undefined if all nodes are allowed and equal. */
export function placementOf(
  service: Service,
  links: Links,
  cluster: Cluster,
): { readonly domain: Domain | undefined; readonly failsBack: boolean } {
  const members = representedBy(service, links).flatMap((one) => one.members);
  // Each resource that cannot run on the node outweighs all preferences.
  const scoreOn = (node: string): number => {
    const able = members.filter(({ allowed }) => allowed.has(node));
    const preference = able.map(({ scores }) => scores.get(node) ?? 0).reduce(addScores, 0);
    return preference - 4 * INFINITY * (members.length - able.length);
  };
  const ranks = [...Map.groupBy(service.allowed, scoreOn)].sort(([a], [b]) => b - a);
  const restricted = service.allowed.length < cluster.nodes.length;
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
    failsBack: !restartsToMove && second !== undefined && best > second + stickiness,
  };
}

const ON_FAIL_NOTES: Readonly<Record<string, string>> = {
  ignore: 'the resource is restarted',
  block: 'the service is stopped and disabled',
  fence: 'the service moves to another node, and no node is fenced',
  standby: 'only this service and those that are colocated with it move to another node',
  demote: 'the service is restarted',
};

const ON_FAIL_IMPACTS: ReadonlyMap<string, Difference['impact']> = new Map([
  ['ignore', 'restarts'],
  ['demote', 'restarts'],
  ['block', 'stays-down'],
] as const);

/** `canFence` is whether Pacemaker and the new configuration can both fence every node. Throws Refusal. */
export function recoveryOf(service: Service, links: Links, cluster: Cluster, canFence: boolean): Attributes {
  const members = service.members.filter(({ leaf }) => leaf !== undefined);
  const onFail = (operation: string): readonly string[] =>
    members.flatMap(({ operations }) =>
      operations.flatMap(({ name, onFail: value }) =>
        name === operation && value !== undefined ? value : [],
      ),
    );
  for (const member of members) review(member, links, cluster);
  const numbers = (name: string): readonly number[] =>
    members.map(({ primitive }) => scoreOf(primitive.meta.get(name)));
  const threshold = Math.min(INFINITY, ...numbers('migration-threshold').filter((count) => count > 0));
  const expiry = Math.max(
    ...members.map(
      ({ primitive: { element, meta } }) =>
        durationOf(element, 'failure-timeout', meta.get('failure-timeout')) ?? 0,
    ),
  );
  const priorities = [service, ...representedBy(service, links)].flatMap((one) =>
    one.members.map(({ primitive }) => scoreOf(primitive.meta.get('priority'))),
  );
  const priority = Math.min(10_000, Math.max(...priorities));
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

function review(
  { primitive, operations }: Member,
  { affected }: Links,
  { report, properties, nodes }: Cluster,
): void {
  const { id, element, group, template, meta } = primitive;
  const difference = { impact: 'behavior', resources: [id] } as const;
  if (!isTrue(meta.get('is-managed'), true) || isTrue(meta.get('maintenance')))
    report.note(
      group ?? element,
      'it is unmanaged in Pacemaker, but Picket will manage it, and start it if it is stopped. To prevent the start, set autostart="no"',
      difference,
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
      report.note(element, `on-fail="${onFail}" of its ${name} operation has no equivalent, so ${instead}`, {
        impact: name === 'monitor' ? (ON_FAIL_IMPACTS.get(onFail) ?? 'behavior') : 'behavior',
        resources: affected,
        causes: [id],
      });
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
      'its utilization is not converted. Picket limits only the memory of guests',
      difference,
    );
}
