/**
 * Generates a random cluster.xml with 2 to 7 nodes, one or two links, and services with varied domains, priorities and
 * recovery policies. Each element is on its own line, so that a failing scenario can be shrunk line by line.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Dice } from '#src/sim/random.ts';

export interface RandomCluster {
  readonly xml: string;
  /** The node IDs, starting at 1. */
  readonly nodes: readonly number[];
  readonly links: number;
  readonly services: readonly string[];
  readonly keepalive: Millis;
  readonly deadtime: Millis;
  readonly witness: boolean;
  readonly ping: boolean;
}

/** Cluster sizes, repeated according to their weight. */
const SIZES: readonly number[] = [2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 5, 6, 6, 7];
const KEEPALIVES: readonly Millis[] = [500, 700, 1_000];
/** Clusters of at least this size use a long keepalive, because they already send many heartbeats. */
const LARGE = 5;
const LARGE_KEEPALIVE: Millis = 1_000;
/** Some two-node clusters use this keepalive, which the short first turn of the fence race requires. */
const SHORT_KEEPALIVE: Millis = 200;
const SERVICES = ['web', 'db', 'mail', 'dns', 'ldap', 'nfs'];
const RECOVERIES = ['restart', 'restart', 'relocate', 'disable', 'restart-disable'];

interface RandomRelations {
  /** Attributes to add to a service's element, by its name. */
  readonly attributes: ReadonlyMap<string, string>;
  readonly elements: readonly string[];
}

const NONE: RandomRelations = { attributes: new Map(), elements: [] };

/** The number of `nodes` is random by default. */
export function randomCluster(dice: Dice, nodes = dice.pick(SIZES)): RandomCluster {
  const ids = Array.from({ length: nodes }, (_, index) => index + 1);
  const links = dice.chance(0.65) ? 2 : 1;
  const keepalive = nodes < LARGE ? dice.pick(KEEPALIVES) : LARGE_KEEPALIVE;
  const deadtime = Math.max(3_000, Math.round((keepalive * dice.between(4, 10)) / 100) * 100);
  const witness = nodes === 2 ? dice.chance(0.25) : dice.chance(0.05);
  const ping = nodes === 2 && !witness && dice.chance(0.25);
  const domains = Array.from({ length: dice.below(4) }, (_, index) => domain(dice, `domain${index}`, ids));
  const services = SERVICES.slice(0, 2 + dice.below(5));
  const unfenced = dice.chance(0.06) ? dice.pick(ids) : undefined;
  const lines = [
    '<cluster name="sim" config_version="1">',
    ...heartbeat(dice, { links, keepalive, deadtime, ping }),
    `  <cman${quorum(dice)}/>`,
    ...(witness ? ['  <witness address="10.0.0.250"/>'] : []),
    '  <clusternodes>',
    ...ids.map((id) => clusternode(dice, id, { links, nodes, isFenced: id !== unfenced, witness })),
    '  </clusternodes>',
    '  <fencedevices>',
    ...ids.filter((id) => id !== unfenced).map(fencedevice),
    '  </fencedevices>',
    `  <fence_daemon${fencing(dice, unfenced !== undefined)}/>`,
    `  <rm failback_delay="${dice.pick(['5s', '15s', '30s'])}">`,
    ...(domains.length === 0 ? [] : ['    <failoverdomains>', ...domains.flat(), '    </failoverdomains>']),
    ...services.map((name) => service(dice, name, domains.length)),
    '  </rm>',
    '</cluster>',
  ];
  // The relations are drawn last, so that the rest of the cluster is the same with and without them.
  const last = dice.fork();
  const relations = randomRelations(last, services);
  const limit = last.chance(0.1) ? ` fence_loop_limit="${last.pick([0, 1, 2])}"` : '';
  const pace = nodes === 2 && last.chance(0.1) ? SHORT_KEEPALIVE : keepalive;
  const related = lines
    .flatMap((line) => relate(line, relations))
    .map((line) => line.replace('<fence_daemon', `<fence_daemon${limit}`))
    .map((line) => line.replace(/keepalive="\w+"/, `keepalive="${pace}ms"`));
  const xml = `${related.join('\n')}\n`;
  // A cluster without any vote can never have quorum.
  const hasVote = xml.match(/ votes="0"/g)?.length !== nodes;
  const names = services.map((name) => `service:${name}`);
  return {
    xml: hasVote ? xml : xml.replace(' votes="0"', ''),
    nodes: ids,
    links,
    services: names,
    keepalive: pace,
    deadtime,
    witness,
    ping,
  };
}

function relate(line: string, { attributes, elements }: RandomRelations): readonly string[] {
  if (line === '  </rm>') return [...elements, line];
  const name = /^ {4}<service name="(\w+)"/.exec(line)?.[1] ?? '';
  const more = attributes.get(name);
  return [more === undefined ? line : line.replace(`name="${name}"`, `name="${name}"${more}`)];
}

function heartbeat(
  dice: Dice,
  { links, keepalive, deadtime, ping }: { links: number; keepalive: Millis; deadtime: Millis; ping: boolean },
): readonly string[] {
  const initdead = deadtime + 1_000 * dice.below(15);
  const times = `keepalive="${keepalive}ms" deadtime="${deadtime}ms" initdead="${initdead}ms"`;
  const pings = dice.chance(0.5) ? ['10.0.0.254'] : ['10.0.0.254', '10.0.0.253'];
  return [
    `  <heartbeat ${times} auth="/etc/picket/key">`,
    ...Array.from({ length: links }, (_, index) => `    <link name="link${index}"/>`),
    ...(ping ? pings.map((address) => `    <ping address="${address}"/>`) : []),
    '  </heartbeat>',
  ];
}

function quorum(dice: Dice): string {
  const startup = dice.chance(0.15) ? ' startup_fencing="no"' : '';
  const policy = dice.chance(0.2) ? ` no_quorum_policy="${dice.pick(['stop', 'freeze'])}"` : '';
  const grace = dice.chance(0.2) ? ` no_quorum_grace="${dice.pick(['0s', '5s', '20s'])}"` : '';
  return `${startup}${policy}${grace}`;
}

function clusternode(
  dice: Dice,
  id: number,
  { links, nodes, isFenced, witness }: { links: number; nodes: number; isFenced: boolean; witness: boolean },
): string {
  const votes = nodes > 2 && dice.chance(0.06) ? dice.pick([0, 2]) : 1;
  // With a witness, every node keeps its vote. Otherwise the witness could hold half of all votes, which is invalid.
  const written = votes === 1 || (votes === 0 && witness) ? '' : ` votes="${votes}"`;
  const addresses = Array.from(
    { length: links },
    (_, index) => `<address link="link${index}" ip="10.${index}.0.${id}"/>`,
  );
  const action = dice.chance(0.3) ? 'off' : 'reboot';
  const fence = `<fence><method name="power"><device name="bmc${id}" action="${action}"/></method></fence>`;
  return `    <clusternode name="node${id}" nodeid="${id}"${written}>${addresses.join('')}${isFenced ? fence : ''}</clusternode>`;
}

function fencedevice(id: number): string {
  return `    <fencedevice name="bmc${id}" agent="fence_sim" passwd="secret" timeout="10s"/>`;
}

function fencing(dice: Dice, allowNone: boolean): string {
  const fail = dice.chance(0.2) ? ` post_fail_delay="${dice.pick(['1s', '3s'])}"` : '';
  // The delay must exceed the difference between the two nodes' detection times for a one-way cut. Otherwise they
  // could fence each other.
  const delay = dice.chance(0.2) ? ` fence_delay="${dice.pick(['5s', '8s'])}"` : '';
  return `${fail}${delay}${allowNone ? ' allow_none="yes"' : ''}`;
}

function domain(dice: Dice, name: string, ids: readonly number[]): readonly string[] {
  const ordered = dice.chance(0.6);
  const flags = `ordered="${Number(ordered)}" restricted="${Number(dice.chance(0.4))}" nofailback="${Number(dice.chance(0.5))}"`;
  const some = ids.filter(() => dice.chance(0.6));
  const members = some.length === 0 ? [dice.pick(ids)] : some;
  return [
    `      <failoverdomain name="${name}" ${flags}>`,
    ...members.map(
      (id) =>
        `        <failoverdomainnode name="node${id}"${ordered ? ` priority="${1 + dice.below(3)}"` : ''}/>`,
    ),
    '      </failoverdomain>',
  ];
}

function service(dice: Dice, name: string, domains: number): string {
  const settings = [
    `name="${name}"`,
    ...(domains > 0 && dice.chance(0.6) ? [`domain="domain${dice.below(domains)}"`] : []),
    `recovery="${dice.pick(RECOVERIES)}"`,
    ...(dice.chance(0.4)
      ? [`max_restarts="${1 + dice.below(2)}" restart_expire_time="${dice.pick(['30s', '60s'])}"`]
      : []),
    ...(dice.chance(0.5) ? [`priority="${1 + dice.below(10)}"`] : []),
    ...(dice.chance(0.4) ? [`auto_failback="${dice.chance(0.7) ? 'on' : 'off'}"`] : []),
    ...(dice.chance(0.05) ? ['autostart="0"'] : []),
  ];
  return `    <service ${settings.join(' ')}><sim name="${name}"/></service>`;
}

/**
 * Generates service relations and placement constraints, as cluster.xml attributes, for half of all clusters.
 * `services` lists the names in file order.
 */
function randomRelations(dice: Dice, services: readonly string[]): RandomRelations {
  if (dice.chance(0.5)) return NONE;
  const attributes = new Map<string, string>();
  const elements: string[] = [];
  const add = (name: string, text: string): void => {
    attributes.set(name, `${attributes.get(name) ?? ''} ${text}`);
  };
  const taken = new Set<string>();
  /** Picks two services without a relation, because the parser rejects contradictory relations. */
  const pair = (): readonly [string, string] | undefined => {
    const free = services.filter((name) => !taken.has(name));
    const first = free.length < 2 ? undefined : dice.pick(free);
    const second = first === undefined ? undefined : dice.pick(free.filter((name) => name !== first));
    if (first === undefined || second === undefined) return undefined;
    taken.add(first).add(second);
    return [first, second];
  };
  if (dice.chance(0.35)) {
    elements.push('    <service name="base" instances="all"><sim name="base"/></service>');
    for (const name of services) if (dice.chance(0.5)) add(name, 'depend="service:base"');
  }
  for (const kind of ['depend', 'depend', 'soft', 'apart', 'together']) {
    const found = dice.chance(0.4) ? pair() : undefined;
    if (found === undefined) continue;
    const [first, second] = found;
    const depends = attributes.has(first);
    if (kind === 'apart') for (const name of found) add(name, 'keep_apart="a"');
    else if (kind === 'together') for (const name of found) add(name, 'keep_together="t"');
    else if (!depends)
      add(first, `depend="service:${second}"${kind === 'soft' ? ' depend_mode="soft"' : ''}`);
  }
  if (dice.chance(0.3)) add(dice.pick(services), `exclusive="${dice.pick([1, 2])}"`);
  if (dice.chance(0.3)) {
    elements.push('    <health name="uplink" ping="10.0.0.254" interval="5s" timeout="2s"/>');
    add(dice.pick(services), 'needs="uplink"');
  }
  return { attributes, elements };
}
