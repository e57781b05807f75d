/** Determines the PDU outlets of each node, and tests each outlet without switching it. */
import {
  type GivenOutlet,
  isProblem,
  type Problem,
  readAgent,
  readOutlets,
} from '#src/admin/setup/answers.ts';
import { readDeviceOption } from '#src/admin/setup/device-options.ts';
import type { Outlet, PduAnswers } from '#src/admin/setup/node-fencing.ts';
import { type Asker, agrees, askFor, valid } from '#src/apps/cli/shared/ask.ts';
import { canonicalIp } from '#src/base/address.ts';
import type { ClusterConfig, FenceDevice } from '#src/config/model.ts';
import { CliError } from '../shared/run.ts';
import type { FencingDeps } from './fencing-deps.ts';
import { attributesByAgent } from './given-attributes.ts';
import { withNodeNames } from './given-bmcs.ts';
import type { FencingOptions } from './options.ts';

type Wiring = ReadonlyMap<string, readonly GivenOutlet[]>;
export type Outlets = ReadonlyMap<string, readonly Outlet[]>;

/** An outlet that cluster.xml already uses. */
interface UsedOutlet extends GivenOutlet {
  readonly node: string;
  readonly device: FenceDevice;
}

export interface PduContext extends FencingDeps {
  readonly options: FencingOptions;
  /** The cluster to which the nodes are added, if any. */
  readonly existing: ClusterConfig | undefined;
}

const DEFAULT_AGENT = 'fence_apc_snmp';

/** Returns the outlets in `--pdu` by node name. Throws CliError if the options are invalid. */
export function givenWiring(nodes: readonly string[], { options, existing }: PduContext): Wiring {
  const { pdu = [], pduAgent, pduUser, pduPasswordFile, pduOption, bmcPasswordFile = [] } = options;
  if (pdu.length === 0 && (pduAgent ?? pduUser ?? pduPasswordFile ?? pduOption) !== undefined)
    throw new CliError('the PDU options require --pdu NODE=ADDRESS:OUTLET', 2);
  if (pduPasswordFile === '-' && bmcPasswordFile.some((file) => /(^|=)-$/.test(file)))
    throw new CliError('standard input can hold only one password. Use a file for --pdu-password-file', 2);
  const wiring = new Map<string, GivenOutlet[]>();
  for (const value of pdu.flatMap((one) => withNodeNames('--pdu', 'ADDRESS:OUTLET', [one], nodes))) {
    const node = value.slice(0, value.indexOf('='));
    const outlets = valid(readFreeOutlets(value.slice(node.length + 1), wiring, existing), '--pdu');
    // A repeated node has another power supply. Dropping one would confirm a fence while the host is running.
    wiring.getOrInsert(node, []).push(...outlets);
  }
  return wiring;
}

/** Completes and tests the settings in the options. Without a dialog, it throws CliError if an outlet fails the test. */
export async function gatherPdus(wiring: Wiring, context: PduContext): Promise<Outlets> {
  const { asker, options } = context;
  const outlets = await withCredentials(wiring, options, context);
  if (await testOutlets(outlets, context)) return outlets;
  if (asker !== undefined)
    return (await keepsFailed(asker))
      ? outlets
      : askForPdus([...wiring.keys()], { ...context, asker }, wiring);
  if (options.dryRun !== true)
    throw new CliError('cannot fence through the PDU with these settings; nothing was changed');
  return outlets;
}

/** Prompts for the outlets and credentials, and again if the test fails. */
export async function askForPdus(
  nodes: readonly string[],
  context: PduContext & { readonly asker: Asker },
  before: Wiring = new Map(),
): Promise<Outlets> {
  const { asker, options, existing } = context;
  const wiring = new Map<string, readonly GivenOutlet[]>();
  for (const node of nodes) {
    const question = `  PDU outlets of ${node} (ADDRESS:OUTLET for each power supply; - for none)`;
    const proposal = before.get(node)?.map(({ ip, plug }) => `${ip}:${plug}`);
    const outlets = await askFor(asker, question, proposal?.join(','), (text) =>
      text === '-' ? [] : readFreeOutlets(text, wiring, existing),
    );
    if (outlets.length > 0) wiring.set(node, outlets);
  }
  const login: { pduAgent?: string; pduUser?: string } = {};
  if (hasNewPdu(wiring, existing)) {
    login.pduAgent = await askFor(asker, '  fence agent', options.pduAgent ?? DEFAULT_AGENT, readAgent);
    const user = await asker.ask('  user (- for none, as with an SNMP community)', options.pduUser ?? '-');
    if (user !== '-') login.pduUser = user;
  }
  const outlets = await withCredentials(wiring, login, context);
  if ((await testOutlets(outlets, context)) || (await keepsFailed(asker))) return outlets;
  return askForPdus(nodes, { ...context, options: { ...options, ...login } }, wiring);
}

/** Whether the wiring includes a PDU that cluster.xml does not have yet, and that therefore needs credentials. */
export function hasNewPdu(wiring: Wiring, existing: ClusterConfig | undefined): boolean {
  const used = usedOutlets(existing);
  return [...wiring.values()].flat().some(({ ip }) => !used.some((outlet) => outlet.ip === ip));
}

function keepsFailed(asker: Asker): Promise<boolean> {
  return agrees(asker, '  Keep these settings anyway', false);
}

/** If two nodes shared an outlet, fencing would power off the wrong one. */
function readFreeOutlets(
  text: string,
  wiring: Wiring,
  existing: ClusterConfig | undefined,
): readonly GivenOutlet[] | Problem {
  const outlets = readOutlets(text);
  if (isProblem(outlets)) return outlets;
  const taken = [
    ...usedOutlets(existing),
    ...[...wiring].flatMap(([node, all]) => all.map((one) => ({ ...one, node }))),
  ];
  for (const outlet of outlets) {
    const isSame = ({ ip, plug }: GivenOutlet): boolean => ip === outlet.ip && plug === outlet.plug;
    const owner = taken.find(isSame)?.node;
    const name = `outlet ${outlet.plug} of ${outlet.ip}`;
    if (owner !== undefined) return { problem: `${name} already powers ${owner}` };
    if (outlets.find(isSame) !== outlet) return { problem: `${name} is listed twice` };
  }
  return outlets;
}

function usedOutlets(existing: ClusterConfig | undefined): readonly UsedOutlet[] {
  return (existing?.nodes ?? []).flatMap(({ name: node, fence }) =>
    fence
      .flatMap(({ devices }) => devices)
      .flatMap((device) => {
        const { attributes } = device;
        const ip = canonicalIp(attributes['ip'] ?? attributes['ipaddr'] ?? '');
        const plug = attributes['plug'] ?? attributes['port'];
        return ip === undefined || plug === undefined ? [] : [{ node, device, ip, plug }];
      }),
  );
}

type Login = Pick<FencingOptions, 'pduAgent' | 'pduUser' | 'pduPasswordFile'>;

async function withCredentials(wiring: Wiring, login: Login, context: PduContext): Promise<Outlets> {
  const used = usedOutlets(context.existing);
  let shared: Pick<PduAnswers, 'agent' | 'attributes' | 'secret'> | undefined;
  async function pduAt(ip: string): Promise<PduAnswers> {
    const device = used.find((outlet) => outlet.ip === ip)?.device;
    if (device !== undefined) {
      const { plug: _plug, port: _port, ...attributes } = device.attributes;
      const { name, agent } = device;
      return { name, agent, attributes, secret: undefined, isConfigured: true };
    }
    shared ??= await sharedSettings(login, context);
    const name = `pdu-${ip.replaceAll(':', '-')}`;
    return { ...shared, name, attributes: { ip, ...shared.attributes }, isConfigured: false };
  }
  const found = new Map<string, Outlet[]>();
  for (const [node, outlets] of wiring)
    for (const { ip, plug } of outlets) found.getOrInsert(node, []).push({ pdu: await pduAt(ip), plug });
  return found;
}

/** The settings that all new PDUs have in common. */
async function sharedSettings(
  { pduAgent = DEFAULT_AGENT, pduUser, pduPasswordFile }: Login,
  context: PduContext,
): Promise<Pick<PduAnswers, 'agent' | 'attributes' | 'secret'>> {
  const { asker, options, report } = context;
  const agent = valid(readAgent(pduAgent), '--pdu-agent');
  const given = (options.pduOption ?? []).map((text) =>
    valid(readDeviceOption(text, 'pdu', []), '--pdu-option'),
  );
  const attributes = {
    ...(pduUser !== undefined && { username: pduUser }),
    ...(await attributesByAgent('--pdu-option', given, [agent], context)).get(agent),
  };
  const parameters = (await context.metadata(agent))?.parameters;
  const attribute = pduUser === undefined && parameters?.has('community') === true ? 'community' : 'password';
  let value = pduPasswordFile === undefined ? '' : await context.readSecret(pduPasswordFile);
  while (value === '' && asker !== undefined)
    value = await asker.secret(
      `  PDU ${attribute === 'community' ? 'SNMP community' : 'password'} (not shown)`,
    );
  if (parameters === undefined || parameters.has(`${attribute}_script`))
    return { agent, attributes, secret: { attribute, value } };
  report(
    `${agent} cannot read the ${attribute} from a file, so it is stored in cluster.xml, which only root can read.`,
  );
  return { agent, attributes: { ...attributes, [attribute]: value }, secret: undefined };
}

/** Stops at the first failure, because further logins with a wrong password may lock the account. */
async function testOutlets(outlets: Outlets, { probe, report }: PduContext): Promise<boolean> {
  for (const [node, all] of outlets)
    for (const { pdu, plug } of all) {
      const { agent, secret } = pdu;
      const attributes = { ...pdu.attributes, ...(secret && { [secret.attribute]: secret.value }), plug };
      const [result] = await probe.test(node, [{ agent, attributes }]);
      if (result === undefined) return false;
      const label = `Outlet ${plug} of ${pdu.name}`;
      if (!result.ok) report(`${label} does not work: ${result.why}`);
      // An unused outlet that reads off would confirm a fence while the host is running.
      else if (result.power === 'off')
        report(`${label} is off. Verify that it powers ${node}, and switch it on.`);
      else report(`${label} works for ${node}.`);
      if (!result.ok || result.power === 'off') return false;
    }
  return true;
}
