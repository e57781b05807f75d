/** Queries the identity of a BMC and the privilege of its account. Also serves external agents, through ipmitool. */

import type { FenceDevice } from '#src/config/model.ts';
import { asLibraryReads, readsByLibrary } from '#src/fencing/drivers/attributes.ts';
import { type AgentPorts, type DeviceDetails, runTool } from '#src/fencing/drivers/driver.ts';
import { type Identity, identityOf } from '#src/fencing/drivers/identity.ts';
import { askAbout } from '#src/fencing/drivers/ipmi/lan/inventory.ts';
import type { Commands, Files, Millis } from '#src/host/ports.ts';
import { type Call, IPMI_AGENT, passwordOf, usesIpmitool, withCall } from './call.ts';
import { login } from './ipmitool-call.ts';
import { anySession } from './obtain.ts';
import { fitsEnvironment, type IpmiSettings, readSettings, SUITES } from './settings.ts';

/** Chassis Control requires operator privilege or higher (IPMI 2.0, table G-1). */
const POWER_PRIVILEGES: readonly string[] = ['OPERATOR', 'ADMINISTRATOR', 'OEM'];

export function maySwitchPower(privilege: string): boolean {
  return POWER_PRIVILEGES.includes(privilege);
}

const SESSION = ['session', 'info', 'active'];

const LONGEST_INSPECTION: Millis = 50_000;
const LONGEST_CALL: Millis = 10_000;
const RESPONSE_TIMEOUT: Millis = 4_000;

/** Returns undefined if the BMC cannot be queried. Never rejects, and settles within a minute. */
export async function inspectBmc(ports: AgentPorts, device: FenceDevice): Promise<DeviceDetails | undefined> {
  if (device.agent !== IPMI_AGENT) return inspectWithIpmitool(ports, device);
  const found = await withCall(ports, { ...device, timeout: LONGEST_INSPECTION }, undefined, (call) =>
    usesIpmitool(call) ? inspectWithIpmitool(ports, device) : inspectInSession(call),
  );
  return found !== undefined && 'identity' in found ? found : undefined;
}

async function inspectInSession(call: Call): Promise<DeviceDetails | undefined> {
  const live = await anySession(call);
  if (live.kind === 'failed') return undefined;
  const wait = { within: RESPONSE_TIMEOUT, cancel: call.stop };
  const { guid, serials, granted, limit } = await askAbout((request) => live.session.ask(request, wait));
  call.keeper.keep(live);
  return details(identityOf([guid], serials), lower(granted, limit));
}

async function inspectWithIpmitool(
  ports: AgentPorts,
  device: FenceDevice,
): Promise<DeviceDetails | undefined> {
  const login = await ipmiAccess(ports, device);
  if (login === undefined) return undefined;
  let access = login;
  let session = await askBmc(ports, access, SESSION);
  for (const suite of login.suites.slice(1)) {
    if (session !== undefined) break;
    access = { ...login, suites: [suite] };
    session = await askBmc(ports, access, SESSION);
  }
  const guid = await askBmc(ports, access, ['mc', 'guid']);
  if (session === undefined && guid === undefined) return undefined;
  const fru = await askBmc(ports, access, ['fru', 'print', '0']);
  const serials = ['Chassis Serial', 'Product Serial', 'Board Serial'].map((name) => field(fru, name));
  return details(identityOf([systemGuid(guid)], serials), await privilegeOf(ports, access, session));
}

function details(identity: Identity, privilege: string | undefined): DeviceDetails {
  const right = privilege === undefined ? 'unseen' : maySwitchPower(privilege) ? 'yes' : 'no';
  return { right, privilege, identity };
}

export async function localGuid(files: Pick<Files, 'stat'>, commands: Commands): Promise<string | undefined> {
  if ((await files.stat('/dev/ipmi0').catch(() => undefined)) === undefined) return undefined;
  const args = ['-I', 'open', 'mc', 'guid'];
  const outcome = await runTool({ commands }, { file: 'ipmitool', args, timeout: LONGEST_CALL });
  return outcome.kind === 'exited' && outcome.code === 0 ? systemGuid(outcome.stdout) : undefined;
}

/** Extracts the GUID from the output of `ipmitool mc guid`, in both old and new versions. */
export function systemGuid(text: string | undefined): string | undefined {
  return field(text, 'System GUID');
}

async function privilegeOf(
  ports: AgentPorts,
  access: IpmiAccess,
  session: string | undefined,
): Promise<string | undefined> {
  const [granted, user, channel] = ['privilege level', 'user id', 'channel number'].map((name) =>
    field(session, name),
  );
  if (user === undefined || channel === undefined) return granted;
  const commandArgs = ['channel', 'getaccess', String(Number(channel)), user];
  return lower(granted, field(await askBmc(ports, access, commandArgs), 'Privilege Level'));
}

/** Returns the lower of the session's and the user's privilege, because some BMCs open a session above the limit. */
function lower(granted: string | undefined, limit: string | undefined): string | undefined {
  return [granted, limit].find((level) => level !== undefined && !maySwitchPower(level)) ?? granted ?? limit;
}

function field(text: string | undefined, name: string): string | undefined {
  const line = text?.split('\n').find((one) => one.trim().startsWith(name));
  const value = line?.slice(line.indexOf(':') + 1).trim();
  return value === '' ? undefined : value;
}

/** The BMC credentials that cluster.xml passes to the agent. */
interface IpmiAccess {
  readonly settings: IpmiSettings;
  readonly password: string;
  /** The cipher suites to try. The first one that opens a session is used. */
  readonly suites: readonly string[];
}

/** Agents that use IPMI 1.5 by default. The others are for newer BMCs. */
const OLD_BY_DEFAULT: ReadonlySet<string> = new Set(['fence_ipmilan', 'fence_idrac', 'fence_imm']);

/** Returns undefined if the password is unavailable or ipmitool cannot use the attributes. Never rejects. */
export async function ipmiAccess(ports: AgentPorts, device: FenceDevice): Promise<IpmiAccess | undefined> {
  const lanplus = OLD_BY_DEFAULT.has(programOf(device)) ? '0' : '1';
  const attributes = asAgentReads(device);
  const settings = readSettings({ lanplus, ...attributes });
  if (settings.kind === 'unfit' || !fitsEnvironment(settings.kg)) return undefined;
  const password = await passwordOf(ports, settings, attributes, LONGEST_CALL, undefined);
  if (password.kind !== 'password') return undefined;
  const suites = settings.suite === undefined ? SUITES : [settings.suite];
  return { settings, password: password.text, suites: settings.protocol === 'lan' ? [''] : suites };
}

/** Returns the output of an ipmitool command, or undefined if it fails or takes more than 10 s. Never rejects. */
async function askBmc(
  { commands }: Pick<AgentPorts, 'commands'>,
  { settings, password, suites: [suite = ''] }: IpmiAccess,
  commandArgs: readonly string[],
): Promise<string | undefined> {
  const { args, env } = login(settings, password, suite, { seconds: 2, tries: 1 });
  const command = { file: settings.program, args: [...args, ...commandArgs], env, timeout: LONGEST_CALL };
  const outcome = await runTool({ commands }, command);
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
}

function asAgentReads({ agent, attributes }: FenceDevice): FenceDevice['attributes'] {
  if (agent === IPMI_AGENT || !readsByLibrary(agent)) return attributes;
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, asLibraryReads(value)]));
}

function programOf({ agent }: FenceDevice): string {
  return agent.split('/').at(-1) ?? '';
}
