/** Asks a BMC directly, with ipmitool and the login of its fence agent, for what no agent tells. */
import type { FenceDevice } from '#src/config/model.ts';
import { AGENT_PATH, type AgentPorts } from '#src/fencing/agents/answer.ts';
import { asLibraryReads, readsByLibrary } from '#src/fencing/agents/library-values.ts';
import type { Millis } from '#src/host/ports.ts';
import { login } from './ipmitool-call.ts';
import { passwordOf } from './password.ts';
import { fitsEnvironment, type IpmiSettings, readSettings, SUITES } from './settings.ts';

/** Login to a BMC, as cluster.xml gives it to the agent. */
export interface IpmiAccess {
  readonly settings: IpmiSettings;
  readonly password: string;
  /** Cipher suites to try, the first that opens a session is right. */
  readonly suites: readonly string[];
}

/** Agents that speak IPMI: fence_ipmilan, the same program under other names, and the built-in one. */
const IPMI_AGENTS: ReadonlySet<string> = new Set([
  'fence_ipmi',
  'fence_ipmilan',
  'fence_ipmilanplus',
  'fence_ilo3',
  'fence_ilo4',
  'fence_ilo5',
  'fence_idrac',
  'fence_imm',
]);
/** Agents that speak IPMI 1.5 unless told otherwise; the others are for newer BMCs. */
const OLD_BY_DEFAULT: ReadonlySet<string> = new Set(['fence_ipmilan', 'fence_idrac', 'fence_imm']);
const LONGEST_CALL: Millis = 10_000;

export function speaksIpmi(device: FenceDevice): boolean {
  return IPMI_AGENTS.has(programOf(device));
}

/** Login of a device's agent; undefined without a password, or if ipmitool can't take the attributes. Never rejects. */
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

/** Output of one ipmitool command; undefined when it fails in any way or takes longer than 10 s. Never rejects. */
export async function askBmc(
  { commands }: Pick<AgentPorts, 'commands'>,
  { settings, password, suites: [suite = ''] }: IpmiAccess,
  words: readonly string[],
): Promise<string | undefined> {
  const { args, env } = login(settings, password, suite, { seconds: 2, tries: 1 });
  const outcome = await commands.run({
    file: settings.program,
    args: [...args, ...words],
    env: { PATH: AGENT_PATH, LC_ALL: 'C', ...env },
    timeout: LONGEST_CALL,
  });
  return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : undefined;
}

function asAgentReads({ agent, attributes }: FenceDevice): FenceDevice['attributes'] {
  if (!readsByLibrary(agent)) return attributes;
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, asLibraryReads(value)]));
}

function programOf({ agent }: FenceDevice): string {
  return agent.split('/').at(-1) ?? '';
}
