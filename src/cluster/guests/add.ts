/** `picket guest add`: checks what speaks against the guest, adds it to cluster.xml, and pushes that. */
import type { AgentRegistry } from '#src/agents/agent.ts';
import type { GuestAddCommand, GuestAddResult } from '#src/api/types/guest-commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import { addGuest } from '#src/config/add-guest.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';
import type { Finding, GuestReport } from '#src/preflight/guests/guest-types.ts';
import { checksum } from '#src/wire/checksum.ts';

export interface AddingDeps {
  readonly config: () => ClusterConfig;
  readonly configManager: () => Pick<ConfigManager, 'localConfig' | 'diff' | 'apply' | 'redact'>;
  readonly agents: AgentRegistry;
  /** Report of all nodes about the guest; undefined without one. */
  readonly look: () => Promise<GuestReport | undefined>;
}

const NOTHING = { problems: [], report: null, diff: [], digest: '' } as const;

/** Never rejects. */
export async function addGuestToCluster(deps: AddingDeps, command: GuestAddCommand): Promise<GuestAddResult> {
  const { name } = command;
  const odd = Object.keys(command.attributes ?? {}).find((key) => !/^[a-z_][a-z0-9_]*$/.test(key));
  if (odd !== undefined) return refuse(`"${odd}" is no name of an attribute`);
  const holder = guestsOf(deps.config()).get(name);
  if (holder !== undefined) return refuse(`${name} is in cluster.xml already: ${holder.service}`);
  const { localConfig } = deps.configManager();
  const { configuration: file } = await localConfig.reread();
  const { current } = localConfig;
  if (file !== undefined && file.digest !== current.digest)
    return refuse(
      'cluster.xml on this node is not the version in force: put it in force first (picket config push), or take the other one (picket config show)',
    );
  const report = await deps.look();
  const { xmlfile, path } = command.attributes ?? {};
  // A guest with a definition of its own need not be known to any libvirt yet.
  if (report?.on.length === 0 && (xmlfile ?? path) === undefined)
    return refuse(against(report, [])[0] ?? '', { report });
  const allowed = eligible(deps, command);
  const problems = [
    ...unable(deps, command),
    ...(report === undefined
      ? ['nobody told anything']
      : [...against(report, allowed), ...astray(report, allowed)]),
  ];
  const edited = addGuest(current.text, edit(command));
  if ('problem' in edited) return refuse(`cluster.xml can't be added to: ${edited.problem}`);
  const shown = addGuest(maskSecrets(current.text, secretAttributes(deps.agents)), edit(command));
  const digest = checksum(edited.text);
  const found = { report: report ?? null, diff: 'diff' in shown ? shown.diff : [], digest };
  const change = await deps.configManager().diff(edited.text, 'cluster.xml');
  const wrong = [...(change.errors ?? []), ...change.objections];
  const all = [...problems, ...wrong];
  if (wrong.length > 0 || (problems.length > 0 && command.force !== true)) {
    const wayOut = wrong.length > 0 ? '' : '; --force adds it all the same';
    return refuse(`${name} is not added${wayOut}`, { ...found, problems: all });
  }
  if (command.dryRun)
    return { ...found, problems: all, ok: true, code: 'SUCCESS', message: `${name} can be added` };
  if (command.expect !== undefined && command.expect !== digest)
    return refuse('cluster.xml has changed since the difference was shown: try again', found, 'AGAIN');
  const why = `guest ${name} added`;
  const pushed = await deps.configManager().apply({ text: edited.text, who: command.who, why });
  return {
    ...found,
    ok: pushed.ok,
    code: pushed.code,
    message: pushed.message,
    problems: [...all, ...pushed.problems],
  };
}

function edit({ name, domain, drbd, attributes = {} }: GuestAddCommand): Parameters<typeof addGuest>[1] {
  return { name, domain, drbd, attributes };
}

/** Names of the nodes that the guest's failover domain allows. */
function eligible({ config }: AddingDeps, { domain }: GuestAddCommand): readonly string[] {
  const { domains, nodes } = config();
  const found = domains.find((one) => one.name.toLowerCase() === domain?.toLowerCase());
  const members = found?.restricted === true ? found.members.map(({ node }) => node) : undefined;
  return nodes.filter(({ id }) => members?.includes(id) ?? true).map(({ name }) => name);
}

/** Problems of a guest that runs outside its failover domain: it would have to move at once. */
function astray({ on }: GuestReport, eligibleNodes: readonly string[]): readonly string[] {
  return on
    .filter(({ node, state }) => state !== 'off' && !eligibleNodes.includes(node))
    .map(
      ({ node }) =>
        `it runs on ${node}, which its failover domain does not allow: it would move away at once`,
    );
}

/** Resource types that this version can't start: the guest would be left alone. */
function unable({ agents }: AddingDeps, { drbd }: GuestAddCommand): readonly string[] {
  const types = drbd.length > 0 ? ['vm', 'drbd'] : ['vm'];
  return types
    .filter((type) => agents.find(type) === undefined)
    .map((type) => `this version of Picket has no agent for ${type}: nobody would look after the guest`);
}

/** Errors in the report, one line each, with the way out. */
function against({ findings, nodes }: GuestReport, eligibleNodes: readonly string[]): readonly string[] {
  const errors = (list: readonly Finding[], where: string): readonly string[] =>
    list
      .filter(({ severity }) => severity === 'error')
      .map(({ text, fix }) => `${where}${text}${fix === '' ? '' : ` (${fix})`}`);
  const inReach = nodes.filter(({ node }) => eligibleNodes.includes(node));
  return [...errors(findings, ''), ...inReach.flatMap(({ node, findings: own }) => errors(own, `${node}: `))];
}

function refuse(
  message: string,
  found: Partial<GuestAddResult> = {},
  code: ResultCode = 'INVAL',
): GuestAddResult {
  return { ...NOTHING, ...found, ok: false, code, message };
}
