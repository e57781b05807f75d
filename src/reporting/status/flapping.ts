/** The status of flapping services, which start and then fail repeatedly. */
import type { ServiceStatus } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { pausedUntil, STEADY_MS } from '#src/resources/flapping.ts';
import { downtimeText, moveEffects } from '#src/resources/rules/move-effects.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import type { Flapping, ServiceEntry } from '#src/resources/service-entry.ts';

type Named = (id: number) => string;

/** The number of restarts. If cluster.xml sets a limit, only the restarts that count toward it are included. */
export function restartsField(
  service: ServiceConfig | undefined,
  entry: ServiceEntry,
  now: Millis,
  nodeName: Named,
): Pick<ServiceStatus, 'restarts' | 'unsteady'> {
  const limited = service !== undefined && service.maxRestarts > 0;
  const restarts = limited ? entry.restarts.length : (entry.unsteady?.total ?? entry.restarts.length);
  const series = currentFlapping(entry, now);
  if (series === undefined) return { restarts };
  const { since, count, last, node, why } = series;
  return { restarts, unsteady: { node: nodeName(node), since, count, last, why } };
}

/** The nodes on which a service keeps failing, and the last error on each of them. */
export function flappingText(
  { failedOn }: Pick<ServiceEntry, 'failedOn'>,
  { node, count, why }: Flapping,
  nodeName: Named,
  members: readonly number[],
  ago?: string,
): { readonly where: string; readonly why: string; readonly everywhere: boolean } {
  const failures = new Map([...failedOn.map((failure) => [failure.node, failure.why] as const), [node, why]]);
  const everywhere = members.every((id) => failures.has(id));
  const nodes = [...failures.keys()];
  const where = everywhere && nodes.length > 1 ? 'every node' : nodes.map(nodeName).join(' and ');
  const reasons = Map.groupBy(failures, ([, text]) => text);
  const each = [...reasons].map(
    ([text, same]) => `${text} (on ${same.map(([id]) => nodeName(id)).join(' and ')})`,
  );
  const frequency = `failed ${count} times${ago === undefined ? '' : ` on ${where}, most recently ${ago} ago`}`;
  const because = reasons.size === 1 ? `${why} (${frequency})` : [...each, `it has ${frequency}`].join('; ');
  return { where: `on ${where}`, why: because, everywhere };
}

interface MoveInput {
  readonly config: ClusterConfig;
  readonly entry: (id: string) => ServiceEntry | undefined;
  readonly canMigrate?: ((service: ServiceConfig) => boolean) | undefined;
}

/**
 * Advice to try one of the `targets`. A guest is only offered a live migration, because it may have recovered by the
 * time the operator runs the command, and a relocation would reboot it.
 */
export function flappingMove(
  service: ServiceConfig,
  targets: readonly NodeConfig[],
  { config, entry, canMigrate }: MoveInput,
): readonly Advice[] {
  const { id } = service;
  const isLive = canMigrate?.(service) === true;
  const hasGuest = [...guestsOf(config).values()].some((guest) => guest.service === id);
  if (targets.length === 0 || (isLive ? entry(id)?.state !== 'started' : hasGuest)) return [];
  const verb = isLive ? 'migrate' : 'relocate';
  // Naming the target keeps the command correct even if the service has already moved there automatically.
  const [target] = targets.length === 1 ? targets : [];
  const index = createServiceIndex(config.services, (one) => entry(one.id) ?? newEntry(one, 0));
  const also = downtimeText(', which', moveEffects(index, [id], verb, target?.id ?? 0));
  const command = picket(verb, id, ...(target === undefined ? [] : [target.name]));
  return [advise`to move the ${isLive ? 'guest live' : 'service'}${also}, run: ${command}`];
}

/** The wait of a flapping service. */
export function flappingWait(
  service: ServiceConfig,
  entry: ServiceEntry | undefined,
  input: MoveInput & { readonly members: readonly number[]; readonly now: Millis },
): readonly Condition[] {
  const {
    config: { nodes },
    members,
    now,
  } = input;
  const series = entry === undefined ? undefined : currentFlapping(entry, now);
  if (entry === undefined || series === undefined) return [];
  // An operator has stopped the service, or must clean it up first.
  if (entry.held || entry.state === 'failed' || entry.state === 'disabled') return [];
  const { node, last, since } = series;
  const nodeName = (one: number): string => nameOfNode(nodes, one);
  const seconds = Math.max(0, Math.round((now - last) / 1000));
  const text = flappingText(entry, series, nodeName, members, `${seconds} s`);
  // A service that is running has no deadline. Its start does not show that it has recovered, because it also started
  // before each earlier failure.
  const until = (entry.owner === 0 ? pausedUntil(entry, node, now) : null) ?? null;
  const untried = nodes.filter(
    ({ id }) => members.includes(id) && id !== node && !entry.failedOn.some((failure) => failure.node === id),
  );
  const facts = { service: service.id, cause: text.why, since, until, retries: until !== null };
  return [condition('service.flapping', { ...facts, move: flappingMove(service, untried, input) })];
}

/** Returns the current series for display, or undefined if the service is stable or has failed only once. */
export function currentFlapping(
  { unsteady: series, state, since, owner }: Pick<ServiceEntry, 'unsteady' | 'state' | 'since' | 'owner'>,
  now: Millis,
): Flapping | undefined {
  if (series === undefined || series.count < 2) return undefined;
  // The whole series happened on a node that the service has left since.
  if (owner !== 0 && owner !== series.node && series.count === series.here) return undefined;
  return state === 'started' && now - since >= STEADY_MS ? undefined : series;
}
