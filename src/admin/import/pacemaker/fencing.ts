/** Builds each node's fence methods from the STONITH devices, the fencing levels and the command line. */
import { listed } from '#src/conditions/format.ts';
import { findNode } from '#src/config/node-names.ts';
import type { SecretFile } from '../fencing.ts';
import type { Findings } from '../findings.ts';
import type { XmlText } from '../xml-text.ts';
import { withBuiltInIpmi } from './built-in-ipmi.ts';
import type { CibNode, Cluster } from './cluster.ts';
import { childrenOf, type Element, Refusal } from './document.ts';
import { convertDevice, type Device, isHeuristic, isSbd } from './fence-devices.ts';
import type { Location } from './locations.ts';
import type { Membership } from './membership.ts';
import { createNames } from './names.ts';
import type { Primitive } from './resources.ts';
import { isTrue, matcherOf, scoreOf } from './values.ts';

export interface FencingOptions {
  /** These BMCs replace the CIB's devices for their nodes. */
  readonly bmcs: readonly {
    readonly node: string;
    readonly address: string;
    readonly user: string;
    readonly password: string;
  }[];
  /** A node without a device fences itself with its watchdog. */
  readonly watchdog: boolean;
  readonly noFencing: boolean;
  readonly directory: string;
}

export interface Fencing {
  /** `<fencedevices>`, `<watchdog>` and `<fence_daemon>`, as far as they are needed. */
  readonly elements: readonly XmlText[];
  /** `<fence>` and `<unfence>` by node. */
  readonly ofNodes: ReadonlyMap<string, readonly XmlText[]>;
  readonly secrets: readonly SecretFile[];
  /** Every node has a power or storage fence, and Pacemaker used fencing too. */
  readonly canFence: boolean;
  readonly selfFences: boolean;
}

const OPTIONS = [
  'Use the BMCs with --bmc NODE=IP --bmc-user USER --bmc-password-file FILE (recommended).',
  'Without BMCs, use --watchdog, and for two nodes also --witness IP.',
  'With --no-fencing, every failover waits until an operator runs picket confirm-down',
].join(' ');

export function convertFencing(
  cluster: Cluster,
  locations: ReadonlyMap<Primitive, Location>,
  options: FencingOptions,
  { hasWitness }: Membership,
  findings: Findings,
): Fencing {
  const { nodes, report, properties } = cluster;
  const stonith = [...locations.keys()]
    .filter(({ agent }) => agent.class === 'stonith')
    .sort((a, b) => scoreOf(b.parameters.get('priority')) - scoreOf(a.parameters.get('priority')));
  const unusable: Refusal[] = [];
  const devices = stonith.flatMap((primitive) => {
    try {
      return isSbd(primitive)
        ? []
        : convertDevice(primitive, locations.get(primitive)?.allowed ?? new Set(), cluster);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      unusable.push(error);
      return [];
    }
  });
  const settings = cluster.section('crm_config') ?? cluster.configuration;
  const sbd =
    stonith.find(isSbd)?.element ?? (isTrue(properties.get('have-watchdog')) ? settings : undefined);
  const maySelfFence = nodes.length > 2 || hasWitness;
  const selfFences = maySelfFence && (options.watchdog || sbd !== undefined);
  if (options.watchdog && !maySelfFence)
    findings.problem(
      { file: '--watchdog', line: undefined },
      'two nodes can rely on watchdogs only with a third vote. Add --witness IP',
    );
  if (sbd !== undefined && maySelfFence)
    report.note(
      sbd,
      'SBD is replaced by self-fencing with the watchdog, which needs no disk. Disable sbd.service and reboot, because it holds the watchdog (docs/watchdog.md)',
    );
  else if (sbd !== undefined)
    unusable.push(
      new Refusal(
        sbd,
        'Picket replaces SBD with a watchdog and a third vote, so two nodes need --witness IP',
      ),
    );

  const bmcs: Device[] = [];
  for (const { node, address, user, password } of options.bmcs) {
    const name = findNode(nodes, node)?.name;
    if (name === undefined) findings.problem({ file: '--bmc', line: undefined }, `unknown node "${node}"`);
    else
      bmcs.push({
        id: `bmc-${name}`,
        agent: 'fence_ipmi',
        attributes: { ip: address, username: user },
        password,
        targets: new Map([[name, []]]),
        staysOff: false,
        unfences: false,
      });
  }
  const heuristics = stonith.filter(isHeuristic).map(({ id }) => id);
  const levels = new Map(
    nodes.map((node) => {
      const bmc = bmcs.filter(({ targets }) => targets.has(node.name));
      return [
        node.name,
        bmc.length > 0 ? [bmc] : (report.attempt(() => levelsOf(node, devices, heuristics, cluster)) ?? []),
      ];
    }),
  );
  const used = [...new Set([...levels.values()].flat(2))];
  for (const { id, element } of stonith)
    if (devices.some((one) => one.id === id && !used.includes(one)))
      report.note(element, 'not converted, because --bmc or the fencing levels replace it');
  // kdump only confirms a kernel crash, so it cannot fence a node that hangs or has lost power.
  const unfenced = [...levels].flatMap(([name, own]) =>
    own.flat().every(({ agent }) => agent === 'fence_kdump') ? name : [],
  );
  const bare = selfFences ? [] : unfenced;
  const isAcceptable = bare.length === 0 || options.noFencing;
  for (const { element, message } of unusable)
    report[isAcceptable ? 'note' : 'refuse'](element, `${message}. The device is not converted`);
  if (!isAcceptable)
    report.refuse(
      settings,
      `no usable fence device can power off ${listed(bare)}, and Picket never restarts the services of a node that may still be running. ${OPTIONS}`,
    );
  else if (bare.length > 0)
    report.note(
      settings,
      `${listed(bare)} cannot be fenced, so a failover waits until an operator runs picket confirm-down`,
      { impact: 'stays-down' },
    );
  const wasEnabled = isTrue(properties.get('fencing-enabled'), true);
  if (!wasEnabled && used.some((device) => devices.includes(device)))
    report.note(
      settings,
      'fencing is disabled in Pacemaker, but Picket will use these devices. Test them before the switch (docs/fencing.md#read-the-power-state-manually)',
      { impact: 'behavior' },
    );

  const nameOf = createNames<Device>();
  const name = (device: Device): string => nameOf(device, device.id);
  const fileOf = (device: Device): string => `fence-${name(device)}.passwd`;
  const definitions = used.map((device) => {
    const element = stonith.find(({ id }) => id === device.id)?.element;
    const { agent, attributes } = element === undefined ? device : withBuiltInIpmi(device, element, report);
    const script =
      device.password === undefined
        ? {}
        : { passwd_script: `/bin/cat ${options.directory}/${fileOf(device)}` };
    return {
      name: 'fencedevice',
      attributes: {
        name: name(device),
        agent,
        community: device.community,
        ...attributes,
        ...script,
      },
    };
  });
  return {
    elements: [
      ...(used.length > 0 ? [{ name: 'fencedevices', children: definitions }] : []),
      ...(selfFences ? [{ name: 'watchdog' }] : []),
      ...(bare.length > 0 ? [{ name: 'fence_daemon', attributes: { allow_none: 'yes' } }] : []),
    ],
    ofNodes: new Map([...levels].map(([node, own]) => [node, nodeElements(node, own, selfFences, name)])),
    secrets: used.flatMap((device) =>
      device.password === undefined ? [] : { name: fileOf(device), text: `${device.password}\n` },
    ),
    selfFences,
    canFence: wasEnabled && unfenced.length === 0,
  };
}

/** Returns the devices of each method. Without levels, each device is tried on its own. Throws Refusal. */
function levelsOf(
  node: CibNode,
  devices: readonly Device[],
  heuristics: readonly string[],
  { section, report }: Cluster,
): readonly (readonly Device[])[] {
  const own = devices.filter(({ targets }) => targets.has(node.name));
  const applies = (level: Element): boolean => {
    const {
      target,
      'target-pattern': pattern,
      'target-attribute': attribute = '',
      'target-value': value,
    } = level.attributes;
    if (target !== undefined) return target.toLowerCase() === node.name.toLowerCase();
    return pattern === undefined
      ? node.attribute(level, attribute) === value
      : matcherOf(level, pattern)(node.name);
  };
  const levels = childrenOf(section('fencing-topology'), 'fencing-level')
    .filter(applies)
    .sort((a, b) => Number(a.attributes['index']) - Number(b.attributes['index']));
  if (levels.length === 0) return own.map((device) => [device]);
  return levels.flatMap((level) => {
    const ids = (level.attributes['devices']?.match(/[^\s,]+/g) ?? []).filter(
      (id) => !heuristics.includes(id),
    );
    const found = ids.flatMap((id) => own.find((device) => device.id === id) ?? []);
    // With one of two power supplies, a level would report success although the node keeps running.
    if (found.length === ids.length && found.length > 0) return [found];
    report.note(level, `not converted, because not all of its devices can fence ${node.name} under Picket`);
    return [];
  });
}

function nodeElements(
  node: string,
  levels: readonly (readonly Device[])[],
  selfFences: boolean,
  nameOf: (device: Device) => string,
): readonly XmlText[] {
  const lines = (devices: readonly Device[], action: string | undefined): readonly XmlText[] =>
    devices.flatMap((device) => {
      const outlets = device.targets.get(node) ?? [];
      return (outlets.length === 0 ? [undefined] : outlets).map((port) => ({
        name: 'device',
        attributes: { name: nameOf(device), port, action },
      }));
    });
  const methods = levels.map((devices, index) => {
    const restored = devices.filter(({ staysOff }) => !staysOff);
    // Several outlets must all be off at the same time, before any is switched on again.
    const isSingle = restored.length === 1 && lines(devices, undefined).length === 1;
    return {
      name: 'method',
      attributes: { name: `level${index + 1}` },
      children: isSingle ? lines(devices, undefined) : [...lines(devices, 'off'), ...lines(restored, 'on')],
    };
  });
  const all = [...methods, ...(selfFences ? [{ name: 'method', attributes: { name: 'self' } }] : [])];
  const unfence = lines(
    [...new Set(levels.flat())].filter(({ unfences }) => unfences),
    undefined,
  );
  return [
    ...(all.length > 0 ? [{ name: 'fence', children: all }] : []),
    ...(unfence.length > 0 ? [{ name: 'unfence', children: unfence }] : []),
  ];
}
