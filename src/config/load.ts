/** Parses cluster.xml into a configuration, for both the daemon and `picket check`. */
import { formatDuration } from '#src/base/duration.ts';
import { tooLongExpanded } from '#src/base/size.ts';
import { wrongRootHint } from '#src/base/suggest.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { checkAddresses } from './addresses/conflicts.ts';
import { readAddressLists } from './addresses/lists.ts';
import type { AgentRegistry } from './agent.ts';
import { readAlerts } from './alerts.ts';
import { readBackup } from './backup.ts';
import { type FenceDeviceTemplate, readFenceDaemon, readFenceDevices } from './fencing/fence-devices.ts';
import type { FenceContext } from './fencing/fence-methods.ts';
import type { FencePlaces } from './fencing/fence-places.ts';
import { checkSelfFencing, readBmcTimer, readWatchdog, restartHoldWith } from './fencing/watchdog.ts';
import { CLUSTER } from './grammar/cluster.ts';
import { CMAN } from './grammar/links.ts';
import { RM } from './grammar/services.ts';
import { withImplied } from './implied.ts';
import { readHeartbeat } from './membership/heartbeat.ts';
import { readNodes } from './membership/nodes.ts';
import { warnAboutPing } from './membership/ping.ts';
import { readQuorum } from './membership/quorum.ts';
import { readWitness } from './membership/witness.ts';
import type { ClusterConfig, ConfigProblem } from './model.ts';
import { readNotify } from './notify.ts';
import { readAttributes } from './reading/attributes.ts';
import { readChildren, single, together } from './reading/children.ts';
import { createProblems, firstProblems, type Problems, sortProblems } from './reading/problems.ts';
import { readingOf } from './reading/read-as.ts';
import { checkSharedStorage } from './resources/shared-storage.ts';
import { redactProblems } from './secrets/redactor.ts';
import { readRm } from './services/rm.ts';

export interface LoadResult {
  /** Undefined if and only if `problems` contains an error. */
  readonly config: ClusterConfig | undefined;
  /** Problems in file order. */
  readonly problems: readonly ConfigProblem[];
  /** Undefined if the root element is not `<cluster>`. */
  readonly fencePlaces: FencePlaces | undefined;
  /** The root element, if it could be parsed. */
  readonly root?: XmlElement;
}

/**
 * Never throws, and reports all problems in one pass. `file` is used only in problem messages. `isNew` means that the
 * file is about to be applied. Settings that could later cut off a host are errors in a new file, but only warnings in
 * the active one.
 */
export function loadConfig(text: string, file: string, agents: AgentRegistry, isNew = false): LoadResult {
  const xml = parseXml(text, file);
  if (xml.root === undefined)
    return { config: undefined, problems: firstProblems(xml.problems), fencePlaces: undefined };
  const problems = createProblems(file);
  const read = readCluster(xml.root, agents, problems, isNew ? problems.error : problems.warning);
  const all = sortProblems([...xml.problems, ...problems.list]);
  const good = !all.some(({ severity }) => severity === 'error');
  return {
    config: good ? read?.config : undefined,
    problems: redactProblems(firstProblems(all), text, agents),
    fencePlaces: read?.fencePlaces,
    root: xml.root,
  };
}

function readCluster(
  cluster: XmlElement,
  agents: AgentRegistry,
  problems: Problems,
  dangerous: Problems['error'],
): { readonly config: ClusterConfig; readonly fencePlaces: FencePlaces } | undefined {
  if (cluster.name !== 'cluster') {
    const hint = wrongRootHint(cluster.name);
    problems.structural(cluster, `the root element must be <cluster>, not <${cluster.name}>`, hint);
    return undefined;
  }
  const attributes = readAttributes(cluster, '<cluster>', problems, CLUSTER);
  const name = attributes.name() ?? '';
  const given = attributes.required('config_version', 'add config_version="1"');
  const version = given === undefined ? 0 : attributes.integer('config_version', 0);
  attributes.finish();

  const children = readChildren(cluster, CLUSTER, problems);
  const beat = single(children.heartbeat, problems);
  reportToken(cluster, problems);
  const { replicationLink, ...heartbeat } = readHeartbeat(beat, cluster, problems);
  const fenceDaemon = together(children.fence_daemon, problems);
  const { fencing, cleanStart } = readFenceDaemon(fenceDaemon, cluster, problems);
  const devices = readFenceDevices(together(children.fencedevices, problems), problems, dangerous);
  const fence: FenceContext = {
    devices,
    allowNone: fencing.allowNone,
    problems,
    used: new Set<string>(),
    uses: [],
    controllers: new Map(),
  };
  const listed = readAddressLists(beat, problems);
  const { nodes, links } = readNodes(
    together(children.clusternodes, problems),
    cluster,
    { heartbeat, listed },
    fence,
  );
  reportUnused(devices, fence.used, problems);
  const witness = readWitness(single(children.witness, problems), nodes, problems);
  const rest = { nodes, cleanStart, witness, deadtime: heartbeat.deadtime };
  const quorum = readQuorum(together(children.cman, problems, CMAN), cluster, rest, problems);
  const ping = beat?.children.find(({ name }) => name === 'ping');
  warnAboutPing(ping, heartbeat.ping, quorum, nodes, problems);
  const watchdog = readWatchdog(single(children.watchdog, problems), heartbeat, quorum, problems);
  const restartHold = restartHoldWith(watchdog, heartbeat, beat, problems);
  checkSelfFencing(cluster, { nodes, quorum, watchdog }, problems);
  const bmcTimer = readBmcTimer(single(children.bmc_timer, problems), problems);
  const rm = readRm(together(children.rm, problems, RM), nodes, agents, readingOf(cluster), problems);
  const expanded = tooLongExpanded(rm.services);
  if (expanded !== undefined) {
    problems.error(cluster, expanded, 'move long values into files or scripts');
    return undefined;
  }
  const notify = readNotify(children.notify, problems);
  const used = { nodes, services: rm.services };
  checkAddresses({ cluster, config: used, uses: fence.uses, agents, report: dangerous });
  checkSharedStorage({ cluster, config: { ...used, name, fencing }, agents, report: dangerous });

  const config = {
    name,
    version,
    heartbeat: { ...heartbeat, restartHold, links },
    ...(replicationLink !== undefined && { replicationLink }),
    quorum,
    nodes,
    fencing,
    ...(bmcTimer !== undefined && { bmcTimer }),
    ...rm,
    ...(notify.length > 0 && { notify }),
    ...readAlerts(children.alert, problems),
    ...readBackup(single(children.backup, problems), problems),
    ...(watchdog && { watchdog }),
  };
  return { config: withImplied(config, cluster), fencePlaces: { uses: fence.uses, fenceDaemon } };
}

function reportUnused(
  devices: ReadonlyMap<string, FenceDeviceTemplate>,
  used: ReadonlySet<string>,
  problems: Problems,
): void {
  for (const { name, element } of devices.values()) {
    if (!used.has(name)) problems.warning(element, `fencedevice "${name}" is not used by any node`);
  }
}

/** The shortest deadtime to suggest. */
const SHORTEST_WAIT = 3_000;

/** Corosync's token timeout, in ms, corresponds to Picket's deadtime. */
function reportToken(cluster: XmlElement, problems: Problems): void {
  const totem = cluster.children.find(({ name }) => name === 'totem');
  const token = totem?.attributes.get('token');
  if (totem === undefined || token === undefined || !/^[1-9]\d{2,6}$/.test(token.value.trim())) return;
  const message = `<totem>: token="${token.value}" is ignored: set deadtime on <heartbeat> instead`;
  const wait = Number(token.value);
  const same = wait < SHORTEST_WAIT ? '' : `the equivalent is deadtime="${formatDuration(wait)}"; `;
  const hint = `${same}the default is 10s`;
  problems.warning({ at: token.at, path: totem.path }, message, hint);
}
