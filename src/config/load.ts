/** Reads cluster.xml from text to configuration, for the daemon and `picket check` alike. */
import type { AgentRegistry } from '#src/agents/agent.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { readAddressLists } from './address-lists.ts';
import { checkAddresses } from './address-meanings.ts';
import { readAttributes } from './attributes.ts';
import { readChildren, single, together } from './children.ts';
import { formatDuration } from './duration.ts';
import { type FenceDeviceTemplate, readFenceDaemon, readFenceDevices } from './fencing/fence-devices.ts';
import type { FenceContext } from './fencing/fence-methods.ts';
import type { FencePlaces } from './fencing/fence-places.ts';
import { checkSelfFencing, readWatchdog, restartHoldWith } from './fencing/watchdog.ts';
import { CLUSTER } from './grammar/cluster.ts';
import { CMAN } from './grammar/links.ts';
import { RM } from './grammar/services.ts';
import { readHeartbeat } from './heartbeat.ts';
import type { ClusterConfig, ConfigProblem } from './model.ts';
import { readNodes } from './nodes.ts';
import { readNotify } from './notify.ts';
import { warnAboutPing } from './ping.ts';
import { createProblems, firstProblems, type Problems, sortProblems } from './problems.ts';
import { readQuorum } from './quorum.ts';
import { readingOf } from './read-as.ts';
import { readRm } from './rm.ts';
import { discreetProblems } from './secrets/redactor.ts';
import { checkSharedStorage } from './shared-storage.ts';
import { suggestion } from './suggest.ts';
import { readWitness } from './witness.ts';

export interface LoadResult {
  /** Undefined exactly when `problems` holds an error. */
  readonly config: ClusterConfig | undefined;
  /** Problems in the order of the file. */
  readonly problems: readonly ConfigProblem[];
  /** Undefined when the file is not even a `<cluster>`. */
  readonly fencePlaces: FencePlaces | undefined;
  /** The file's first element, where it could be parsed. */
  readonly root?: XmlElement;
}

/**
 * Pure; never throws. `file` only names the text in the problems. All problems are reported at once. `isNew`: the file
 * is to come into force. Settings that would cut a host off later are errors then, and warnings in a file that is in
 * force.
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
    problems: discreetProblems(firstProblems(all), text, agents),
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
    const hint = suggestion(cluster.name, ['cluster']);
    problems.structural(cluster, `the first element must be <cluster>, not <${cluster.name}>`, hint);
    return undefined;
  }
  const attributes = readAttributes(cluster, '<cluster>', problems, CLUSTER);
  const name = attributes.name() ?? '';
  const given = attributes.required('config_version', 'write config_version="1"');
  const version = given === undefined ? 0 : attributes.integer('config_version', 0);
  attributes.finish();

  const children = readChildren(cluster, CLUSTER, problems);
  const beat = single(children.heartbeat, problems);
  reportToken(cluster, problems);
  const heartbeat = readHeartbeat(beat, cluster, problems);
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
  const watchdog = readWatchdog(single(children.watchdog, problems), problems);
  const restartHold = restartHoldWith(watchdog, heartbeat, beat, problems);
  checkSelfFencing(cluster, { nodes, quorum, watchdog }, problems);
  const rm = readRm(together(children.rm, problems, RM), nodes, agents, readingOf(cluster), problems);
  const notify = readNotify(children.notify, problems);
  const used = { nodes, services: rm.services };
  checkAddresses({ cluster, config: used, uses: fence.uses, agents, report: dangerous });
  checkSharedStorage({ cluster, config: { ...used, name, fencing }, agents, report: dangerous });
  const speech = { ...heartbeat, restartHold, links };
  const config = {
    name,
    version,
    heartbeat: speech,
    quorum,
    nodes,
    fencing,
    ...rm,
    ...(notify.length > 0 && { notify }),
  };
  return {
    config: watchdog === undefined ? config : { ...config, watchdog },
    fencePlaces: { uses: fence.uses, fenceDaemon },
  };
}

function reportUnused(
  devices: ReadonlyMap<string, FenceDeviceTemplate>,
  used: ReadonlySet<string>,
  problems: Problems,
): void {
  for (const { name, element } of devices.values()) {
    if (!used.has(name)) problems.warning(element, `fencedevice "${name}": no node uses it`);
  }
}

/** Shortest deadtime that is suggested: three of the usual keepalives. */
const SHORTEST_WAIT = 3_000;

/** Corosync's token, in ms, is the wait that Picket calls deadtime. */
function reportToken(cluster: XmlElement, problems: Problems): void {
  const totem = cluster.children.find(({ name }) => name === 'totem');
  const token = totem?.attributes.get('token');
  if (totem === undefined || token === undefined || !/^[1-9]\d{2,6}$/.test(token.value.trim())) return;
  const message = `<totem>: token="${token.value}" is not used: that wait is deadtime of <heartbeat>`;
  const wait = Number(token.value);
  const same = wait < SHORTEST_WAIT ? '' : `the same is deadtime="${formatDuration(wait)}"; `;
  const hint = `${same}10s when it says none`;
  problems.warning({ at: token.at, path: totem.path }, message, hint);
}
