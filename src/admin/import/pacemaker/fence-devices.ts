/** Converts one STONITH primitive, and determines which nodes it can fence. */
import { listed } from '#src/conditions/format.ts';
import { CONTROLLER } from '#src/config/fencing/fence-methods.ts';
import { leavesRunning } from '#src/config/fencing/storage-agents.ts';
import { findNode, isSameHost } from '#src/config/node-names.ts';
import { type ConvertedDevice, findPlugin } from '../stonith-plugins.ts';
import type { Cluster } from './cluster.ts';
import { childrenOf, Refusal } from './document.ts';
import type { Primitive } from './resources.ts';
import { isTrue } from './values.ts';

export interface Device extends ConvertedDevice {
  readonly id: string;
  /** The outlets of each node that the device can fence. A list is empty if the agent needs no outlet. */
  readonly targets: ReadonlyMap<string, readonly string[]>;
  /** The node stays off, or without its storage, after a fence. */
  readonly staysOff: boolean;
  readonly unfences: boolean;
}

/** Parameters that Pacemaker's fencer interprets, and a delay that would slow down every fence. */
const OF_THE_FENCER = /^(?:pcmk_.*|stonith-timeout|priority|provides|action|option|delay|target[-_]role)$/;
const HOST_PARAMETERS = [
  'pcmk_host_list',
  'pcmk_host_map',
  'pcmk_host_check',
  'pcmk_host_argument',
  'priority',
  'provides',
];

export function isSbd({ agent }: Primitive): boolean {
  return /^(?:external\/sbd|fence_sbd|fence_watchdog)$/.test(agent.type);
}

export function isHeuristic({ agent }: Primitive): boolean {
  return agent.type.startsWith('fence_heuristics_');
}

/** `allowed` contains the nodes that may use the device. Throws Refusal. */
export function convertDevice(primitive: Primitive, allowed: ReadonlySet<string>, cluster: Cluster): Device {
  const { id, element, agent, parameters, meta } = primitive;
  const obstacle = obstacleOf(primitive, allowed, cluster);
  if (obstacle !== undefined) throw new Refusal(element, obstacle);
  const device = agent.type.startsWith('fence_')
    ? convertAgent(primitive)
    : convertPlugin(primitive, cluster);
  const action =
    parameters.get('pcmk_reboot_action') ??
    parameters.get('action') ??
    cluster.properties.get('fencing-action') ??
    'reboot';
  const staysOff = action === 'off' || action === 'poweroff' || leavesRunning(device.agent);
  const ignored = [...parameters.keys()].filter(
    (name) =>
      OF_THE_FENCER.test(name) && !HOST_PARAMETERS.includes(name) && !(staysOff && name.endsWith('action')),
  );
  if (ignored.length > 0)
    cluster.report.note(
      element,
      `these parameters are not converted, because Picket has its own fence delay, timeouts and actions: ${ignored.join(', ')}`,
    );
  const unfences =
    (meta.get('provides') ?? parameters.get('provides')) === 'unfencing' || leavesRunning(device.agent);
  return { ...device, id, targets: targetsOf(primitive, device, allowed, cluster), staysOff, unfences };
}

function obstacleOf(
  primitive: Primitive,
  allowed: ReadonlySet<string>,
  { section }: Cluster,
): string | undefined {
  const { id, parameters, meta } = primitive;
  const values = [...parameters.values()];
  // The outlets of a retired device read off although the node is running.
  if (allowed.size === 0 || /^stopped$/i.test(meta.get('target-role') ?? ''))
    return 'it is disabled in Pacemaker. If it works, enable it there';
  if (isHeuristic(primitive)) return 'Picket has no heuristics in fence methods. Use <ping> instead';
  if (values.includes('lrm://'))
    return 'a parameter is stored with cibsecret. Put its value into a copy of the CIB';
  if (
    values.includes('dynamic') ||
    !/^(?:port|plug|none)$/.test(parameters.get('pcmk_host_argument') ?? 'port')
  )
    return 'Picket passes the target only in the parameter port. Define one device for each node';
  const isInLevel = childrenOf(section('fencing-topology'), 'fencing-level').some(({ attributes }) =>
    attributes['devices']?.split(/[\s,]+/).includes(id),
  );
  if (isTrue(parameters.get('missing_as_off')) && !isInLevel)
    return 'with missing_as_off, it would report a node as off that runs on another hypervisor. Put the devices of all hypervisors into one fencing level';
  return undefined;
}

function convertAgent({ element, agent, parameters }: Primitive): ConvertedDevice {
  const own = [...parameters].filter(([name]) => !OF_THE_FENCER.test(name));
  if (own.some(([name]) => !/^[a-z][\w-]*$/i.test(name) || /^(?:name|agent)$/.test(name)))
    throw new Refusal(element, 'the name of a parameter is not valid in cluster.xml');
  if (agent.type === 'fence_scsi' && !parameters.has('key'))
    throw new Refusal(
      element,
      'fence_scsi derives its keys from Corosync. Add it to cluster.xml manually, with a key for each node (docs/fencing.md)',
    );
  const { passwd, password = passwd, ...attributes } = Object.fromEntries(own);
  return { agent: agent.type, attributes, ...(password !== undefined && { password }) };
}

function convertPlugin(
  { element, agent: { type }, parameters }: Primitive,
  { report }: Cluster,
): ConvertedDevice {
  const plugin = findPlugin(type);
  if (plugin === undefined)
    throw new Refusal(element, `no fence agent is known for the STONITH plugin ${type}`);
  if (plugin.kind === 'operator') throw new Refusal(element, `${type} is replaced by picket confirm-down`);
  if (plugin.kind === 'unsafe')
    throw new Refusal(element, `the STONITH plugin ${type} is not safe, because ${plugin.why}`);
  if (plugin.kind === 'by-hand')
    throw new Refusal(element, `the STONITH plugin ${type} must be replaced manually by ${plugin.write}`);
  const isDirect =
    (parameters.get('passwd_method') ?? 'param') === 'param' &&
    (plugin.outlets !== 'numbers' || parameters.has('pcmk_host_map'));
  const device = isDirect ? plugin.convert(Object.fromEntries(parameters)) : undefined;
  if (device === undefined)
    throw new Refusal(element, `the parameters of ${type} have no equivalent in a fence agent`);
  const known = [...plugin.parameters, 'priv', 'passwd_method'];
  const ignored = [...parameters.keys()].filter((name) => !known.includes(name) && !OF_THE_FENCER.test(name));
  if (ignored.length > 0) report.note(element, `these parameters are not converted: ${ignored.join(', ')}`);
  const level = parameters.get('priv')?.toLowerCase();
  return type === 'external/ipmi' && level !== undefined
    ? { ...device, attributes: { ...device.attributes, privlvl: level } }
    : device;
}

function targetsOf(
  primitive: Primitive,
  { agent, attributes }: ConvertedDevice,
  allowed: ReadonlySet<string>,
  cluster: Cluster,
): Device['targets'] {
  const { element, parameters } = primitive;
  const hasOutlet = 'port' in attributes || 'plug' in attributes;
  const isChassis = /^fence_(?:drac5|ilo_moonshot)$/.test(agent) && parameters.has('pcmk_host_map');
  const isForOneNode =
    hasOutlet || (CONTROLLER.test(agent) && !isChassis) || /^fence_(?:alom|amt|amt_ws)$/.test(agent);
  const takesName =
    !isForOneNode &&
    !leavesRunning(agent) &&
    agent !== 'fence_kdump' &&
    parameters.get('pcmk_host_argument') !== 'none';
  // Entries are separated by semicolons or spaces, and a backslash escapes the next character.
  const mapped = (parameters.get('pcmk_host_map')?.match(/(?:\\.|[^\s;\\])+/g) ?? []).flatMap((entry) => {
    const [, host, outlets = ''] = /^([^:=]+)[:=](.+)$/.exec(entry) ?? [];
    return host === undefined
      ? []
      : [[host, isForOneNode ? [] : outlets.replaceAll(/\\(.)/g, '$1').split(',')] as const];
  });
  if (/^(?:dynamic-list|status)$/.test(parameters.get('pcmk_host_check') ?? ''))
    cluster.report.note(
      element,
      'pcmk_host_check is not converted, so Picket does not ask the device which nodes it can fence',
    );
  const hostList =
    parameters.get('pcmk_host_list') ??
    (primitive.agent.type === agent
      ? undefined
      : (parameters.get('hostlist') ?? parameters.get('hostname') ?? parameters.get('nodename')));
  const named = [...(hostList?.match(/[^\s,;]+/g) ?? []), ...mapped.map(([host]) => host)];
  const known = [...new Set(named.flatMap((host) => findNode(cluster.nodes, host)?.name ?? []))];
  const nodes =
    named.length > 0 && hostList !== 'AUTO'
      ? known
      : guessTargets(primitive, isForOneNode, attributes['port'] ?? attributes['plug'], allowed, cluster);
  if (nodes.length === 0) throw new Refusal(element, 'its list of hosts contains no node of the cluster');
  if (isForOneNode && nodes.length > 1)
    throw new Refusal(
      element,
      `it controls a single host, but is listed for ${listed(nodes)}. Correct its pcmk_host_list`,
    );
  return new Map(
    nodes.map((node) => [
      node,
      mapped.findLast(([host]) => host.toLowerCase() === node.toLowerCase())?.[1] ??
        (takesName ? [node] : []),
    ]),
  );
}

/** Without a list of hosts, Pacemaker asks the device at run time. */
function guessTargets(
  { element }: Primitive,
  isForOneNode: boolean,
  outlet: string | undefined,
  allowed: ReadonlySet<string>,
  cluster: Cluster,
): readonly string[] {
  const names = cluster.nodes.map(({ name }) => name);
  const banned = names.filter((name) => !allowed.has(name));
  // A device is usually kept away from the node that it fences.
  const [only, second] = outlet === undefined ? banned : names.filter((name) => isSameHost(name, outlet));
  if (isForOneNode ? only === undefined || second !== undefined : banned.length > 0)
    throw new Refusal(element, 'it does not name the node that it fences. Set its pcmk_host_list');
  const nodes = isForOneNode && only !== undefined ? [only] : names;
  cluster.report.note(
    element,
    `it has no pcmk_host_list, so it is assumed to fence ${listed(nodes)}. Verify that before the switch`,
  );
  return nodes;
}
