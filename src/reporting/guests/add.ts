/** `picket guest add`: checks the guest for problems, adds it to cluster.xml, and pushes the result. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { GuestAddResult, GuestReport } from '#src/api/types/guest-results.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { checksum } from '#src/base/checksum.ts';
import { addGuest } from '#src/config/edit/add-guest.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';
import { splitWords } from '#src/config/reading/attribute-values.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';
import { allowsNode, type Scope } from '#src/config/services/may-run.ts';
import { missingLimit } from '#src/preflight/drbd/copy-nodes.ts';
import { copyHoldersHere } from '#src/preflight/drbd/stranded-copies.ts';
import type { PartContext } from '../part.ts';

export interface AddingDeps extends Pick<PartContext, 'config' | 'agents' | 'state' | 'core'> {
  /** Collects the report about the guest from all nodes. Undefined if there is none. */
  readonly inspect: () => Promise<GuestReport | undefined>;
}

const NOTHING = { problems: [], report: null, diff: [], digest: '' } as const;

/** Never rejects. */
export async function addGuestToCluster(deps: AddingDeps, command: GuestAddCommand): Promise<GuestAddResult> {
  const { text, result } = await planGuest(deps, command, await deps.core.hasEditedFile());
  if (text === undefined) return result;
  if (command.dryRun) {
    // The storage of a planned guest does not exist yet.
    return { ...result, hosts: command.definition === undefined ? await hostChecks(deps, text) : [] };
  }
  if (command.expect !== undefined && command.expect !== result.digest)
    return refuse(CHANGED, { ...result, problems: [] }, 'AGAIN');
  const why = `guest ${command.name} added`;
  const { ok, code, message, problems } = await deps.core.applyConfig({ text, who: command.who, why });
  return { ...result, ok, code, message, problems: [...result.problems, ...problems] };
}

export const CHANGED = 'cluster.xml has changed since the diff was shown; try again';

export function hostChecks(
  { core }: Pick<AddingDeps, 'core'>,
  text: string,
): Promise<NonNullable<GuestAddResult['hosts']>> {
  return core.checkHosts({ text, name: 'cluster.xml', only: 'new' });
}

/** `text` is cluster.xml with the guest; absent if the guest is refused. */
export async function planGuest(
  deps: AddingDeps,
  command: GuestAddCommand,
  hasEditedFile: boolean,
): Promise<{ readonly text?: string; readonly result: GuestAddResult }> {
  const { name } = command;
  const refused = (...args: Parameters<typeof refuse>) => ({ result: refuse(...args) });
  const invalid = Object.keys(command.attributes ?? {}).find((key) => !/^[a-z_][a-z0-9_]*$/.test(key));
  if (invalid !== undefined) return refused(`"${invalid}" is not a valid attribute name`);
  if (command.definition !== undefined && !command.dryRun) return refused('a definition requires dryRun');
  const volume = command.volumes?.find((one) => !/^[\w.+-]+\/[\w.+-]+$/.test(one));
  if (volume !== undefined) return refused(`"${volume}" is not a logical volume; specify GROUP/VOLUME`);
  const holder = guestsOf(deps.config()).get(name);
  if (holder !== undefined) return refused(`${name} is already in cluster.xml (${holder.service})`);
  const current = deps.state.configText;
  if (hasEditedFile)
    return refused(
      'cluster.xml on this node differs from the active version. Apply it first (picket config apply), or replace it with the active version (picket config show)',
    );
  const report = await deps.inspect();
  const { xmlfile, path } = command.attributes ?? {};
  // A guest with its own definition file does not have to be defined in any libvirt yet.
  if (report?.on.length === 0 && (xmlfile ?? path) === undefined)
    return refused(errorsIn(report, [])[0] ?? '', { report });
  const allowed = eligible(deps, command);
  // A node that has a guest of this name is checked in any case. A planned guest is listed on every node.
  const holders = command.definition === undefined ? (report?.on.map(({ node }) => node) ?? []) : [];
  const checked = allowed.filter(
    (node) => holders.includes(node) || command.without?.includes(node) !== true,
  );
  const problems =
    report === undefined
      ? ['no node returned a report']
      : [...errorsIn(report, checked), ...outsideDomain(report, allowed)];
  const edited = addGuest(current, edit(command));
  if ('problem' in edited) return refused(`cannot add the guest to cluster.xml: ${edited.problem}`);
  const shown = addGuest(maskSecrets(current, secretAttributes(deps.agents)), edit(command));
  const digest = checksum(edited.text);
  const found = { report: report ?? null, diff: 'diff' in shown ? shown.diff : [], digest };
  const change = await deps.core.diffConfig(edited.text);
  const wrong = [...(change.errors ?? []), ...change.objections];
  const all = [...problems, ...wrong];
  const isFinal = wrong.length > 0 || report?.findings.some(({ unsafe }) => unsafe) === true;
  if (isFinal || (problems.length > 0 && command.force !== true)) {
    const remedy = isFinal ? '' : '; use --force to add it anyway';
    return refused(`${name} was not added${remedy}`, { ...found, problems: all });
  }
  const message = `${name} can be added`;
  return { text: edited.text, result: { ...found, problems: all, ok: true, code: 'SUCCESS', message } };
}

export function edit({
  name,
  domain,
  drbd,
  volumes = [],
  attributes = {},
}: GuestAddCommand): Parameters<typeof addGuest>[1] {
  return { name, domain, drbd, volumes, attributes };
}

export function scopeOf(
  { nodes }: ClusterConfig,
  { domain, attributes }: Pick<GuestAddCommand, 'domain' | 'attributes'>,
): Scope {
  const names = splitWords(attributes?.['nodes']).map((name) => findNode(nodes, name)?.name ?? name);
  return { domain, nodes: names.length === 0 ? undefined : names };
}

/** Limits the guest to the nodes that have its DRBD copies. */
export async function withCopyNodes(
  ports: Parameters<typeof copyHoldersHere>[0],
  config: ClusterConfig,
  command: GuestAddCommand,
): Promise<GuestAddCommand> {
  if (config.nodes.length <= 2 || command.drbd.length === 0 || command.attributes?.['nodes']) return command;
  const nodes = missingLimit(
    config,
    scopeOf(config, command),
    command.drbd,
    await copyHoldersHere(ports, config),
  );
  return nodes === undefined
    ? command
    : { ...command, attributes: { ...command.attributes, nodes: nodes.join(' ') } };
}

/** Names of the nodes that may run the guest. */
function eligible(deps: AddingDeps, command: GuestAddCommand): readonly string[] {
  const config = deps.config();
  return config.nodes
    .filter((node) => allowsNode(scopeOf(config, command), config, node))
    .map(({ name }) => name);
}

/** Returns a problem for each node outside the guest's failover domain on which the guest is running. */
function outsideDomain({ on }: GuestReport, eligibleNodes: readonly string[]): readonly string[] {
  return on
    .filter(({ node, state }) => state !== 'off' && !eligibleNodes.includes(node))
    .map(
      ({ node }) =>
        `it is running on ${node}, which is outside its failover domain, so it would be moved immediately`,
    );
}

/** The errors in the report, one line each, with their remedies. */
export function errorsIn(
  { findings, nodes }: GuestReport,
  eligibleNodes: readonly string[],
): readonly string[] {
  const errors = (list: readonly GuestFinding[], where: string): readonly string[] =>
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
