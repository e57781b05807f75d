/** Queries the identity of a BMC and the privilege of its account. Also serves external agents, through ipmitool. */
import type { Commands, Files, Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { asLibraryReads, readsByLibrary } from '#src/fencing/drivers/attributes.ts';
import { type AgentPorts, type DeviceDetails, type Failed, runTool } from '#src/fencing/drivers/driver.ts';
import { type Identity, identityOf } from '#src/fencing/drivers/identity.ts';
import { askAbout, GET_DEVICE_ID, productOf } from '#src/fencing/drivers/ipmi/lan/inventory.ts';
import { type Call, IPMI_AGENT, usesIpmitool, withCall } from './call.ts';
import { login } from './ipmitool-call.ts';
import { type Candidate, negotiate } from './negotiate.ts';
import { anySession } from './obtain.ts';
import { type Exited, execIpmitool } from './run-ipmitool.ts';
import { hindrance, type Session } from './session.ts';
import { fitsEnvironment } from './settings.ts';
import type { Listening } from './timeouts.ts';

/** Chassis Control requires operator privilege or higher (IPMI 2.0, table G-1). */
const POWER_PRIVILEGES: readonly string[] = ['OPERATOR', 'ADMINISTRATOR', 'OEM'];

export function maySwitchPower(privilege: string): boolean {
  return POWER_PRIVILEGES.includes(privilege);
}

const SESSION = ['session', 'info', 'active'];

const LONGEST_INSPECTION: Millis = 50_000;
const LONGEST_CALL: Millis = 10_000;
const RESPONSE_TIMEOUT: Millis = 4_000;
const IPMITOOL_TIMEOUT: Listening = { seconds: 2, tries: 1 };

/** Returns undefined if the BMC cannot be queried. Never rejects, and settles within a minute. */
export async function inspectBmc(ports: AgentPorts, device: FenceDevice): Promise<DeviceDetails | undefined> {
  const direct = { ...device, attributes: directAttributes(device), timeout: LONGEST_INSPECTION };
  const found = await withCall(ports, direct, undefined, (call) =>
    device.agent !== IPMI_AGENT || usesIpmitool(call) ? inspectWithIpmitool(call) : inspectInSession(call),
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

/** Runs the first query of a call, which also selects the cipher suite. */
async function firstQuery(call: Call, commandArgs: readonly string[]) {
  if (!fitsEnvironment(call.settings.kg)) return undefined;
  const found = await negotiate(call, IPMITOOL_TIMEOUT, async (candidate) => {
    const exited = await execQuery(candidate, ['-v', ...commandArgs]);
    if (exited.kind === 'failed') return exited;
    const { output } = exited;
    const session: Session =
      output.code === 0 ? { kind: 'taken', on: undefined } : { kind: 'hindered', by: hindrance(output) };
    return { ...exited, session };
  });
  return found.kind === 'failed' ? undefined : found;
}

async function inspectWithIpmitool(call: Call): Promise<DeviceDetails | undefined> {
  const found = await firstQuery(call, SESSION);
  if (found === undefined) return undefined;
  const session = stdoutOf(found.run);
  const guid = await askBmc(found, ['mc', 'guid']);
  if (session === undefined && guid === undefined) return undefined;
  const fru = await askBmc(found, ['fru', 'print', '0']);
  const serials = ['Chassis Serial', 'Product Serial', 'Board Serial'].map((name) => field(fru, name));
  return details(identityOf([systemGuid(guid)], serials), await privilegeOf(found, session));
}

export async function productOfBmc(ports: AgentPorts, device: FenceDevice): Promise<string | undefined> {
  const direct = { ...device, attributes: directAttributes(device) };
  const data = await withCall(ports, direct, undefined, (call) =>
    device.agent !== IPMI_AGENT || usesIpmitool(call) ? deviceIdWithIpmitool(call) : deviceIdInSession(call),
  );
  return Buffer.isBuffer(data) ? productOf(data) : undefined;
}

async function deviceIdInSession(call: Call): Promise<Buffer | undefined> {
  const live = await anySession(call);
  if (live.kind === 'failed') return undefined;
  const response = await live.session.ask(GET_DEVICE_ID, { within: RESPONSE_TIMEOUT, cancel: call.stop });
  call.keeper.keep(live);
  return response?.code === 0 ? response.data : undefined;
}

async function deviceIdWithIpmitool(call: Call): Promise<Buffer | undefined> {
  const found = await firstQuery(call, ['raw', String(GET_DEVICE_ID.netFn), String(GET_DEVICE_ID.command)]);
  const lines = (found && stdoutOf(found.run))?.match(/^( [0-9a-f]{2})+$/gm);
  return lines ? Buffer.from(lines.join('').replaceAll(' ', ''), 'hex') : undefined;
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

async function privilegeOf(access: Candidate, session: string | undefined): Promise<string | undefined> {
  const [granted, user, channel] = ['privilege level', 'user id', 'channel number'].map((name) =>
    field(session, name),
  );
  if (user === undefined || channel === undefined) return granted;
  const commandArgs = ['channel', 'getaccess', String(Number(channel)), user];
  return lower(granted, field(await askBmc(access, commandArgs), 'Privilege Level'));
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

/** Agents that use IPMI 1.5 by default. The others are for newer BMCs. */
const OLD_BY_DEFAULT: ReadonlySet<string> = new Set(['fence_ipmilan', 'fence_idrac', 'fence_imm']);

/** Returns the attributes as the device's agent reads them, including its default protocol. */
export function directAttributes(device: FenceDevice): FenceDevice['attributes'] {
  const { agent, attributes } = device;
  if (agent === IPMI_AGENT) return attributes;
  const read = (value: string): string => (readsByLibrary(agent) ? asLibraryReads(value) : value);
  return {
    lanplus: OLD_BY_DEFAULT.has(programOf(device)) ? '0' : '1',
    ...Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, read(value)])),
  };
}

function execQuery({ call, suite }: Candidate, commandArgs: readonly string[]): Promise<Exited | Failed> {
  return execIpmitool({ ...call, left: () => Math.min(call.left(), LONGEST_CALL) }, (password) => {
    const { args, env } = login(call.settings, password, suite, IPMITOOL_TIMEOUT);
    return { args: [...args, ...commandArgs], env, input: undefined };
  });
}

/** Returns the output of an ipmitool command, or undefined if it fails or takes more than 10 s. Never rejects. */
async function askBmc(access: Candidate, commandArgs: readonly string[]): Promise<string | undefined> {
  return stdoutOf(await execQuery(access, commandArgs));
}

function stdoutOf(result: Exited | Failed): string | undefined {
  return result.kind === 'ran' && result.output.code === 0 ? result.output.stdout : undefined;
}

function programOf({ agent }: FenceDevice): string {
  return agent.split('/').at(-1) ?? '';
}
