/**
 * Converts Heartbeat's STONITH devices to `<fencedevices>` and each node's `<fence>`. A device that cannot confirm that
 * a node is off is never imported as fencing.
 */
import { didYouMean } from '#src/base/suggest.ts';
import { type Findings, type Place, unknownNode } from './findings.ts';
import type { HaCf } from './ha-cf.ts';
import type { Directive, SourceText } from './ha-cf-lines.ts';
import { readGroups } from './ha-cf-lines.ts';
import { type ConvertedDevice, findPlugin, PLUGIN_NAMES, type Plugin } from './stonith-plugins.ts';
import type { XmlText } from './xml-text.ts';

/** Value of the option `--outlet`: NODE=PLUG, or NODE=DEVICE/PLUG when there are several power switches. */
export interface GivenOutlet {
  readonly node: string;
  /** Address of the power switch. */
  readonly device: string | undefined;
  readonly plug: string;
}

export interface FencingOptions {
  readonly outlets: readonly GivenOutlet[];
  /** Import even if a node has no reliable fence device. */
  readonly noFencing: boolean;
  /** The file that a `stonith` line names, if it could be read. */
  readonly stonithFile: SourceText | undefined;
  /** The directory for the password files on the nodes. */
  readonly directory: string;
}

/** A password file. It is written next to cluster.xml and is readable only by its owner. */
export interface SecretFile {
  readonly name: string;
  readonly text: string;
}

export interface ConvertedFencing {
  readonly devices: readonly XmlText[];
  /** Fence methods by node, in the order in which they are to be tried. */
  readonly methods: ReadonlyMap<string, readonly XmlText[]>;
  readonly allowNone: boolean;
  readonly secrets: readonly SecretFile[];
}

interface Draft {
  readonly haCf: HaCf;
  readonly options: FencingOptions;
  readonly findings: Findings;
  readonly devices: Map<string, XmlText>;
  readonly methods: Map<string, XmlText[]>;
  readonly secrets: SecretFile[];
  /** Device names, keyed by their settings, because ha.cf may repeat a device for each host that can reach it. */
  readonly seen: Map<string, string>;
  /** The node that each BMC belongs to, by BMC address. */
  readonly controllers: Map<string, string>;
  operator: boolean;
}

export function convertFencing(haCf: HaCf, options: FencingOptions, findings: Findings): ConvertedFencing {
  const draft: Draft = {
    haCf,
    options,
    findings,
    devices: new Map(),
    secrets: [],
    seen: new Map(),
    controllers: new Map(),
    methods: new Map(haCf.nodes.map(({ value }) => [value, []])),
    operator: false,
  };
  const known = haCf.nodes.map(({ value }) => value);
  for (const { node } of options.outlets)
    if (haCf.hasAllNodes && findNode(haCf, node) === undefined)
      findings.problem({ file: '--outlet', line: undefined }, unknownNode(node, known));
  const before = findings.problems.length;
  for (const directive of haCf.stonith) convertLine(directive, draft);
  const bare = haCf.nodes.filter(({ value }) => draft.methods.get(value)?.length === 0);
  const names = bare.map(({ value }) => value).join(', ');
  const whole = { file: haCf.file, line: undefined };
  if (bare.length > 0 && (options.noFencing || draft.operator)) {
    const message = `no fence device for ${names}. If such a node is lost, its services are not recovered until an operator runs picket confirm-down`;
    findings.note(whole, message);
  } else if (bare.length > 0 && findings.problems.length === before) {
    const message = `no fence device can power off ${names}, and Picket recovers services only after a lost node is confirmed off`;
    findings.problem(
      whole,
      `${message}; import with --no-fencing, then add <fencedevices> and <fence> (docs/fencing.md)`,
    );
  }
  const { methods, secrets } = draft;
  return {
    devices: [...draft.devices.values()],
    methods,
    secrets,
    allowNone: bare.length > 0,
  };
}

function convertLine(directive: Directive, draft: Draft): void {
  const { findings, options } = draft;
  const parts = directive.keyword === 'stonith' ? fromFile(directive, draft) : directive.args.slice(1);
  if (parts === undefined) return;
  const [type, ...values] = parts;
  const { place } = directive;
  if (type === undefined) {
    findings.problem(place, 'stonith_host must be "stonith_host HOST TYPE PARAMETERS"');
    return;
  }
  const plugin = findPlugin(type);
  // With --no-fencing, the administrator has accepted that these devices are skipped.
  const refuse = (message: string): void =>
    options.noFencing ? findings.note(place, message) : findings.problem(place, message);
  if (plugin === undefined) {
    const near = didYouMean(type, PLUGIN_NAMES);
    const hint = near === undefined ? '' : `${near} Otherwise `;
    refuse(
      `no fence agent is known for the STONITH plugin "${type}": ${hint}import with --no-fencing, then write a <fencedevice> for it`,
    );
    return;
  }
  switch (plugin.kind) {
    case 'operator':
      draft.operator = true;
      findings.note(
        place,
        `${type} is replaced by picket confirm-down, with which an operator confirms that the node is off`,
      );
      return;
    case 'unsafe':
      refuse(
        `the STONITH plugin ${type} is not safe for fencing: ${plugin.why}; import with --no-fencing, then add real fence devices`,
      );
      return;
    case 'by-hand':
      refuse(
        `the STONITH plugin ${type} cannot be converted automatically; import with --no-fencing, then add: ${plugin.write}`,
      );
      return;
    case 'converted':
      convertDevice(type, plugin, values, place, draft);
      if (directive.keyword === 'stonith_host' && directive.args[0] !== '*')
        findings.note(place, `the device may be used by every node, not only by ${directive.args[0]}`);
  }
}

function fromFile({ args, place }: Directive, { options, findings }: Draft): readonly string[] | undefined {
  const [type, file] = args;
  if (type === undefined || file === undefined) {
    findings.problem(place, 'stonith must be "stonith TYPE FILE"');
    return undefined;
  }
  if (options.stonithFile !== undefined)
    return [type, ...readGroups(options.stonithFile).flatMap((group) => group.args)];
  const message = `the parameters of stonith ${type} are in ${file}, which could not be read`;
  if (options.noFencing) findings.note(place, `${message}; the device is skipped`);
  else
    findings.problem(
      place,
      `${message}; provide the file, or put its content after "stonith_host * ${type}"`,
    );
  return undefined;
}

function convertDevice(
  type: string,
  plugin: Plugin,
  values: readonly string[],
  place: Place,
  draft: Draft,
): void {
  const { findings } = draft;
  const { parameters, required } = plugin;
  if (values.length < required || values.length > parameters.length) {
    const usage = parameters.map((name, index) => (index < required ? name : `[${name}]`)).join(' ');
    findings.problem(place, `${type} expects ${usage}, but got ${values.length} values`);
    return;
  }
  const named = Object.fromEntries(parameters.map((name, index) => [name, values[index]]));
  const device = plugin.convert(named);
  if (device === undefined) {
    const open = parameters.filter((name) => !/passw|community/.test(name));
    const list = open.flatMap((name) => (named[name] === undefined ? [] : `${name} ${named[name]}`));
    findings.problem(
      place,
      `${type}: some of these values have no equivalent in the fence agent: ${list.join(', ')}`,
    );
    return;
  }
  // With the host list AUTO, external/rackpdu queries the switch for its outlets.
  const all = plugin.switches === 'all' || (plugin.outlets !== undefined && values[0] === 'AUTO');
  if (all) convertSwitch(plugin, device, undefined, place, draft);
  else {
    const names = (values[0] ?? '').split(',').filter((name) => name !== '');
    const hosts = names.map((name) => [name, findNode(draft.haCf, name)] as const);
    for (const [name, node] of hosts)
      if (node === undefined && draft.haCf.hasAllNodes)
        findings.problem(place, `${type}: "${name}" is not a node in this file`);
    const nodes = hosts.flatMap(([, node]) => node ?? []);
    if (plugin.outlets !== undefined) convertSwitch(plugin, device, nodes, place, draft);
    else if (hosts.length > 1)
      findings.problem(place, `${type}: a BMC controls only one node, not ${values[0]}`);
    else for (const node of nodes) convertController(plugin, device, node, place, draft);
  }
}

/** Adds a BMC. A BMC that two nodes share is rejected, because the wrong node would be fenced. */
function convertController(
  plugin: Plugin,
  device: ConvertedDevice,
  node: string,
  place: Place,
  draft: Draft,
): void {
  const { ipaddr = '', ipport = '' } = device.attributes;
  const key = `${ipaddr} ${ipport}`;
  const owner = draft.controllers.getOrInsert(key, node);
  if (owner === node) addMethod(draft, node, plugin, addDevice(draft, plugin, device, node, place));
  else
    draft.findings.problem(
      place,
      `${node} is fenced by the same BMC (${ipaddr}) as ${owner}; give each node its own BMC, or the wrong node will be powered off`,
    );
}

/** Adds a power switch. `hosts` lists the connected nodes, or is undefined if the plugin has no host list. */
function convertSwitch(
  plugin: Plugin,
  device: ConvertedDevice,
  hosts: readonly string[] | undefined,
  place: Place,
  draft: Draft,
): void {
  const { haCf, options, findings } = draft;
  const address = device.attributes['ipaddr'] ?? '';
  const outlets = options.outlets.filter(
    (outlet) => outlet.device === undefined || outlet.device === address,
  );
  const own = haCf.nodes.map(({ value }) => value).filter((node) => hosts?.includes(node) ?? true);
  const plugOf = (node: string): string | undefined =>
    outlets.find((each) => each.node.toLowerCase() === node.toLowerCase())?.plug;
  const missing = own.filter((node) => plugOf(node) === undefined);
  if (plugin.outlets === 'numbers' && missing.length > 0) {
    const wanted = missing.map((node) => `--outlet ${node}=NUMBER`).join(' ');
    const message = `${device.agent} identifies the outlets of ${address} only by number; add ${wanted}`;
    if (options.noFencing) findings.note(place, `${message}. The device is skipped`);
    else findings.problem(place, message);
    return;
  }
  if (missing.length > 0)
    findings.note(
      place,
      `the outlets of ${address} are assumed to be named after the nodes (${missing.join(', ')}); if they are not, use --outlet NODE=NAME`,
    );
  const name = addDevice(draft, plugin, device, undefined, place);
  for (const node of own) addMethod(draft, node, plugin, name, plugOf(node) ?? node);
}

/** Adds a device and returns its name. An identical device is reused. */
function addDevice(
  draft: Draft,
  plugin: Plugin,
  device: ConvertedDevice,
  node: string | undefined,
  place: Place,
): string {
  const key = JSON.stringify([device, node]);
  const same = draft.seen.get(key);
  if (same !== undefined) return same;
  const base = node === undefined ? plugin.short : `${plugin.short}-${node}`;
  let name = base;
  for (let count = 2; draft.devices.has(name); count += 1) name = `${base}-${count}`;
  draft.seen.set(key, name);
  const attributes: Record<string, string> = { name, agent: device.agent, ...device.attributes };
  if (device.password !== undefined) {
    const file = `fence-${name}.passwd`;
    draft.secrets.push({ name: file, text: `${device.password}\n` });
    attributes['passwd_script'] = `/bin/cat ${draft.options.directory}/${file}`;
  }
  if (device.community !== undefined) {
    attributes['community'] = device.community;
    draft.findings.note(
      place,
      `${device.agent} accepts the SNMP community only as an attribute, so keep cluster.xml readable only by root`,
    );
  }
  draft.devices.set(name, { name: 'fencedevice', attributes });
  return name;
}

function addMethod(draft: Draft, node: string, plugin: Plugin, device: string, port?: string): void {
  const methods = draft.methods.get(node) ?? [];
  const child: XmlText = { name: 'device', attributes: { name: device, port } };
  const same = (each: XmlText): boolean => JSON.stringify(each.children) === JSON.stringify([child]);
  if (methods.some(same)) return;
  const taken = methods.filter(({ attributes }) => attributes?.['name']?.startsWith(plugin.short)).length;
  const name = taken === 0 ? plugin.short : `${plugin.short}-${taken + 1}`;
  methods.push({ name: 'method', attributes: { name }, children: [child] });
}

function findNode({ nodes }: HaCf, name: string): string | undefined {
  return nodes.find(({ value }) => value.toLowerCase() === name.toLowerCase())?.value;
}
