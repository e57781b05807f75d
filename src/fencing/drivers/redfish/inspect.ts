/** Detects and pings a Redfish service, and queries the identity of its system and the role of its account. */
import { errorMessage, type Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { asLibraryReads, readsByLibrary } from '#src/fencing/drivers/attributes.ts';
import {
  type AgentPorts,
  type Answer,
  type Detected,
  type DeviceDetails,
  failed,
} from '#src/fencing/drivers/driver.ts';
import { identityOf } from '#src/fencing/drivers/identity.ts';
import { withCall } from './call.ts';
import { get, read, readSystem, serviceRoot } from './discovery.ts';
import { type Channel, connect, send } from './http.ts';
import { type Call, readRoot } from './login.ts';
import { recall } from './memory.ts';
import { CallFailure, refusal } from './messages.ts';
import { field, isObject, label, link, links } from './resources.ts';
import { HTTPS_PORT, REDFISH_AGENT, readSettings } from './settings.ts';

const LONGEST_DETECTION: Millis = 15_000;
const LONGEST_QUERY: Millis = 25_000;
const MAX_ACCOUNTS = 32;
const RIGHTS = new Map<string | undefined, DeviceDetails['right']>([
  ['Administrator', 'yes'],
  ['Operator', 'yes'],
  ['ReadOnly', 'no'],
  ['NoAccess', 'no'],
]);

export async function detect(
  ports: AgentPorts,
  { ip, port = HTTPS_PORT }: { readonly ip: string; readonly port?: number },
): Promise<Detected | undefined> {
  const ipport = port === HTTPS_PORT ? {} : { ipport: String(port) };
  const attributes = { ip, ...ipport, ssl_insecure: '1' };
  const found = await withCall(ports, { attributes, timeout: LONGEST_DETECTION }, undefined, async (call) => {
    const { fingerprint } = await connect(call);
    const { status, body } = await readRoot(call);
    if (status !== 200 || link(body, 'Systems') === undefined) return undefined;
    return { attributes: { ...ipport, ssl_fingerprint: fingerprint }, description: describe(body) };
  });
  return found !== undefined && 'attributes' in found ? found : undefined;
}

/** Reads the service root. Unlike other calls, this does not interrupt the sensors or use a kept connection. */
export function ping(ports: AgentPorts, { attributes }: FenceDevice): Promise<Answer> | undefined {
  const settings = readSettings(attributes);
  if (settings.kind === 'unfit') return undefined;
  const channel: Channel = {
    ports,
    settings,
    learned: recall(ports.datagrams, settings),
    held: {},
    stop: undefined,
  };
  return send(channel, { method: 'GET', path: settings.root })
    .then(
      (reply): Answer =>
        reply.status < 500 ? { kind: 'ok', text: '' } : refusal(settings, 'a request', reply).failed,
    )
    .catch((error: unknown) =>
      error instanceof CallFailure ? error.failed : failed('garbage', errorMessage(error)),
    )
    .finally(() => channel.held.connection?.close());
}

/** Older BMCs name their vendor only as a key of `Oem`. */
function describe(root: unknown): string {
  const oem = field(root, 'Oem');
  const vendor = label(root, 'Vendor') ?? label(Object.keys(isObject(oem) ? oem : {})[0]) ?? '';
  const product = label(root, 'Product') ?? '';
  return product.startsWith(vendor) ? product : `${vendor} ${product}`.trim();
}

export async function inspect(ports: AgentPorts, device: FenceDevice): Promise<DeviceDetails | undefined> {
  const query = { attributes: asAgentReads(device), timeout: LONGEST_QUERY };
  const identity = await withCall(ports, query, undefined, async (call) => {
    const system = await readSystem(call);
    // Dell reports the service tag, which the host knows as its serial number, as the SKU.
    return identityOf([label(system, 'UUID')], [label(system, 'SerialNumber'), label(system, 'SKU')]);
  });
  if ('failure' in identity) return undefined;
  const account = await withCall(ports, query, undefined, findAccount);
  const role = label(account, 'RoleId');
  // iLO derives the role from the privileges, so an account that may only switch the power is "ReadOnly".
  const mayReset = field(account, 'Oem', 'Hpe', 'Privileges', 'VirtualPowerAndResetPriv');
  if (mayReset === true) return { right: 'yes', privilege: 'Virtual Power and Reset', identity };
  if (mayReset === false) return { right: 'no', privilege: role ?? 'Login', identity };
  return { right: RIGHTS.get(role) ?? 'unseen', privilege: role, identity };
}

export async function product(ports: AgentPorts, device: FenceDevice): Promise<string | undefined> {
  const query = { attributes: asAgentReads(device), timeout: device.timeout };
  const found = await withCall(ports, query, undefined, async (call) => {
    const system = await readSystem(call);
    const [path] = links(system, 'Links', 'ManagedBy');
    // The account may not be allowed to read the manager.
    const manager = path === undefined ? undefined : (await get(call, path)).body;
    const names = [label(system, 'Manufacturer'), label(system, 'Model'), label(manager, 'Model')];
    return [...names, `firmware ${label(manager, 'FirmwareVersion') ?? 'unknown'}`]
      .filter(Boolean)
      .join(', ');
  });
  return typeof found === 'string' ? found : undefined;
}

async function findAccount(call: Call): Promise<unknown> {
  const service = link(await serviceRoot(call), 'AccountService');
  const accounts = service && link(await read(call, service), 'Accounts');
  if (accounts === undefined) return undefined;
  for (const member of links(await read(call, accounts), 'Members').slice(0, MAX_ACCOUNTS)) {
    // An operator may be allowed to read only their own account.
    const { body } = await get(call, member);
    if (field(body, 'UserName') === call.settings.user) return body;
  }
  return undefined;
}

function asAgentReads({ agent, attributes }: FenceDevice): FenceDevice['attributes'] {
  if (agent === REDFISH_AGENT || !readsByLibrary(agent)) return attributes;
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, asLibraryReads(value)]));
}
