/** Asks a BMC about itself and the privilege of the login: for the test of a fence device. Changes nothing. */
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentPorts } from '#src/fencing/agents/answer.ts';
import { type Identity, identityOf } from '#src/fencing/agents/identity.ts';
import type { Millis } from '#src/host/ports.ts';
import { askBmc, type IpmiAccess, ipmiAccess } from './access.ts';
import { type Call, IPMI_AGENT, usesIpmitool, withCall } from './call.ts';
import { askAbout } from './lan/about.ts';
import { anySession } from './obtain.ts';

export interface IpmiLook {
  /** Identity of the machine that the BMC is built into, as far as it tells. */
  readonly identity: Identity;
  /** The highest privilege that the login has; undefined when it does not tell. */
  readonly privilege: string | undefined;
}

/** Privileges that may switch power: Chassis Control needs operator or more (IPMI 2.0, table G-1). */
const ENOUGH: readonly string[] = ['OPERATOR', 'ADMINISTRATOR', 'OEM'];

export function maySwitchPower(privilege: string): boolean {
  return ENOUGH.includes(privilege);
}

const SESSION = ['session', 'info', 'active'];

const LONGEST_LOOK: Millis = 50_000;
const EACH_ANSWER: Millis = 4_000;

/** Undefined when the BMC can't be asked. Never rejects; settles within a minute. */
export async function lookAtBmc(ports: AgentPorts, device: FenceDevice): Promise<IpmiLook | undefined> {
  if (device.agent !== IPMI_AGENT) return lookWithIpmitool(ports, device);
  const look = await withCall(ports, { ...device, timeout: LONGEST_LOOK }, undefined, (call) =>
    usesIpmitool(call) ? lookWithIpmitool(ports, device) : lookInSession(call),
  );
  return look !== undefined && 'identity' in look ? look : undefined;
}

async function lookInSession(call: Call): Promise<IpmiLook | undefined> {
  const live = await anySession(call);
  if (live.kind === 'failed') return undefined;
  const wait = { within: EACH_ANSWER, cancel: call.stop };
  const { guid, serials, granted, limit } = await askAbout((request) => live.session.ask(request, wait));
  call.keeper.keep(live);
  return { identity: identityOf([guid], serials), privilege: lower(granted, limit) };
}

async function lookWithIpmitool(ports: AgentPorts, device: FenceDevice): Promise<IpmiLook | undefined> {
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
  return {
    identity: identityOf([systemGuid(guid)], serials),
    privilege: await privilegeOf(ports, access, session),
  };
}

/** GUID in the output of `ipmitool mc guid`, of older and newer versions. */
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
  const words = ['channel', 'getaccess', String(Number(channel)), user];
  return lower(granted, field(await askBmc(ports, access, words), 'Privilege Level'));
}

/** Lower privilege of the session's and the user's: some BMCs open a session for more than they grant. */
function lower(granted: string | undefined, limit: string | undefined): string | undefined {
  return [granted, limit].find((level) => level !== undefined && !maySwitchPower(level)) ?? granted ?? limit;
}

function field(text: string | undefined, name: string): string | undefined {
  const line = text?.split('\n').find((one) => one.trim().startsWith(name));
  const value = line?.slice(line.indexOf(':') + 1).trim();
  return value === '' ? undefined : value;
}
