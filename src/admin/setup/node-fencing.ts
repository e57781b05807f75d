/** Generates a node's fence methods, their devices, and the files that hold the passwords. */
import type { XmlText } from '#src/admin/import/xml-text.ts';
import { SELF_METHOD } from '#src/config/fencing/watchdog.ts';
import { compatibleDriver } from '#src/fencing/drivers/select.ts';
import { CONFIG_DIRECTORY } from './inventory.ts';
import type { HostFile } from './place-files.ts';
import { protocolOf } from './protocols.ts';

export type Attributes = Readonly<Record<string, string>>;

export interface AgentSettings {
  readonly agent: string;
  /** The attributes other than the address and the credentials. */
  readonly attributes: Attributes;
}

export interface BmcAnswers {
  readonly ip: string;
  readonly user: string;
  readonly password: string;
  /** One fence method for each protocol. They share the password file. */
  readonly methods: readonly AgentSettings[];
}

export interface PduAnswers extends AgentSettings {
  /** The name of the `<fencedevice>`. */
  readonly name: string;
  /** Kept in a file. Undefined if the secret is among the attributes, because the agent cannot read it from a script. */
  readonly secret: { readonly attribute: string; readonly value: string } | undefined;
  /** Whether cluster.xml already has this device. */
  readonly isConfigured: boolean;
}

export interface Outlet {
  readonly pdu: PduAnswers;
  readonly plug: string;
}

/** The methods are tried in the order of these fields. */
export interface NodeFencing {
  readonly bmc: BmcAnswers | undefined;
  /** One outlet for each power supply. */
  readonly outlets: readonly Outlet[];
  /** Whether the node's watchdog is its last method. */
  readonly self: boolean;
}

type Node = NodeFencing & { readonly name: string };

export function hasFencing({ bmc, outlets, self }: NodeFencing): boolean {
  return bmc !== undefined || outlets.length > 0 || self;
}

export function fenceMethods(node: Node): readonly XmlText[] {
  const method = (name: string, devices: readonly Attributes[]): XmlText => ({
    name: 'method',
    attributes: { name },
    children: devices.map((attributes) => ({ name: 'device', attributes })),
  });
  const outlets = node.outlets.map(({ pdu, plug }) => ({ name: pdu.name, plug }));
  return [
    ...bmcDevices(node).map((device) => method(device.method, [{ name: device.name }])),
    ...(outlets.length === 0 ? [] : [method('pdu', outlets)]),
    ...(node.self ? [method(SELF_METHOD, [])] : []),
  ];
}

/** The `<fencedevice>` elements that cluster.xml does not have yet. */
export function fenceDeviceElements(nodes: readonly Node[]): readonly XmlText[] {
  const bmcs = nodes
    .flatMap(bmcDevices)
    .map(({ name, agent, attributes }) => ({ name, agent, ...attributes }));
  const pdus = newPdus(nodes).map(({ name, agent, attributes, secret }) => ({
    name,
    agent,
    ...attributes,
    ...(secret && { [`${secret.attribute}_script`]: passwordScript(name) }),
  }));
  return [...bmcs, ...pdus].map((attributes) => ({ name: 'fencedevice', attributes }));
}

/** One password file for each BMC and PDU. */
export function passwordFiles(nodes: readonly Node[]): readonly HostFile[] {
  const file = (device: string, password: string | undefined): readonly HostFile[] =>
    password === undefined ? [] : [{ path: passwordFile(device), text: `${password}\n`, mode: '600' }];
  return [
    ...nodes.flatMap(({ name, bmc }) => file(`bmc-${name}`, bmc?.password)),
    ...newPdus(nodes).flatMap(({ name, secret }) => file(name, secret?.value)),
  ];
}

/** The attributes of a BMC's device. `password` is either the password itself or its script. */
export function bmcAttributes(
  { ip, user }: Pick<BmcAnswers, 'ip' | 'user'>,
  { agent, attributes }: AgentSettings,
  password: Attributes,
): Attributes {
  return {
    ip,
    username: user,
    ...password,
    ...compatibleDriver(agent)?.setupAttributes?.(agent),
    ...attributes,
  };
}

function bmcDevices({
  name: node,
  bmc,
}: Node): readonly (AgentSettings & { readonly method: string; readonly name: string })[] {
  if (bmc === undefined) return [];
  return bmc.methods.map((settings, index) => {
    const method = index === 0 ? 'bmc' : (protocolOf(settings.agent)?.key ?? `bmc${index + 1}`);
    const attributes = bmcAttributes(bmc, settings, { password_script: passwordScript(`bmc-${node}`) });
    return { method, name: `${method}-${node}`, agent: settings.agent, attributes };
  });
}

function newPdus(nodes: readonly Node[]): readonly PduAnswers[] {
  const all = nodes.flatMap(({ outlets }) => outlets.map(({ pdu }) => [pdu.name, pdu] as const));
  return [...new Map(all).values()].filter(({ isConfigured }) => !isConfigured);
}

function passwordScript(device: string): string {
  return `/bin/cat ${passwordFile(device)}`;
}

export function passwordFile(device: string): string {
  return `${CONFIG_DIRECTORY}/fence-${device}.passwd`;
}
