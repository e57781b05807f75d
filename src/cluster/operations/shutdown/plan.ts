/** Describes what `picket shutdown` would do, and which services block it. */
import type { ShutdownPlan } from '#src/api/types/shutdown-plan.ts';
import type { Millis } from '#src/base/ports.ts';
import {
  directive,
  inMaintenance,
  LOCK,
  rebootKey,
  standbyKey,
} from '#src/cluster/ledger/directive-records.ts';
import { expectedBackFor } from '#src/cluster/ledger/reboot-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { cleanUp, needsCleanup } from '#src/cluster/services/clean-up.ts';
import type { Stuck } from '#src/cluster/services/leavers.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import { shutdownOrder } from '#src/resources/rules/shutdown-order.ts';

export interface ShutdownInput {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly members: readonly NodeId[];
  /** Peers that have sent a member's heartbeat since their record was written, possibly from another view. */
  readonly active: readonly NodeId[];
  /** Set while this node has no view. It is then the only member, and its ledger may be outdated. */
  readonly runsHere?: (service: string) => boolean;
}

/** The nodes that may be running the service, owner first. */
function nodesOf({ ledger, members, runsHere }: ShutdownInput, service: string): readonly NodeId[] {
  const entry = serviceEntry(ledger, service);
  const recorded = entry === undefined ? [] : mayRunOn(entry);
  if (runsHere === undefined) return recorded;
  return [...(runsHere(service) ? members : []), ...recorded.filter((id) => !members.includes(id))];
}

export function servicesOn(input: ShutdownInput, node: NodeId): readonly string[] {
  return input.config.services.flatMap(({ id }) => (nodesOf(input, id).includes(node) ? id : []));
}

/** Whether the node is known to run nothing. Without a view, no record proves that, because the node may have returned since. */
export function isDown({ ledger, active, runsHere }: ShutdownInput, node: NodeId): boolean {
  const { standing } = nodeRecord(ledger, node);
  if (runsHere !== undefined || active.includes(node)) return false;
  return standing === 'left' || standing === 'fenced' || standing === 'never';
}

export function unconfirmedText(input: ShutdownInput, node: NodeId): string {
  const services = servicesOn(input, node);
  const known = services.length === 0 ? '' : ` (last known: ${services.join(', ')})`;
  return `${nameOfNode(input.config.nodes, node)} is not confirmed off and may still be running services${known}`;
}

export function planShutdown(input: ShutdownInput, now: Millis): Omit<ShutdownPlan, 'refusal'> {
  const { config, ledger, members } = input;
  const name = (id: NodeId): string => nameOfNode(config.nodes, id);
  const groups = shutdownOrder(config.services).map((group) =>
    group.flatMap((service) => {
      const [owner = 0] = nodesOf(input, service);
      return members.includes(owner) ? [{ service, node: name(owner) }] : [];
    }),
  );
  const stops = groups.filter(({ length }) => length > 0);
  const warnings = blockingServices(input).map(blockedText);
  for (const { id, name } of config.nodes) {
    if (expectedBackFor(directive(ledger, rebootKey(id)), now) > 0)
      warnings.push(
        `${name} is rebooting, and the shutdown waits for it. To end the wait, run: picket online ${name}`,
      );
    else if (!members.includes(id) && !isDown(input, id))
      warnings.push(`${unconfirmedText(input, id)}. The command fails unless ${name} joins or is fenced`);
    else if (!members.includes(id))
      warnings.push(`${name} is not a member and is not shut down. The next start may wait for it`);
    else if (directive(ledger, standbyKey(id)) !== undefined)
      warnings.push(`${name} is in standby and starts no services until you run: picket online ${name}`);
  }
  for (const { service } of stops.flat())
    if (serviceEntry(ledger, service)?.frozen === true)
      warnings.push(`${service} is frozen and stays stopped until you run: picket thaw ${service}`);
  if (inMaintenance(ledger)) warnings.push('all services stay stopped until you run: picket maintenance off');
  if (directive(ledger, LOCK) !== undefined)
    warnings.push('all services stay stopped until you run: picket unlock');
  return { nodes: members.map(name), stops, warnings };
}

export function blockingServices({ config, ledger, members }: ShutdownInput): readonly Stuck[] {
  return config.services.flatMap(({ id }) => {
    const entry = serviceEntry(ledger, id);
    if (entry === undefined || !needsCleanup(entry)) return [];
    if (entry.state === 'failed' && !members.includes(entry.owner)) return [];
    const remedy = cleanUp(
      id,
      entry,
      config.nodes,
      '. The shutdown then continues. After the next start, run: ',
    );
    return [{ id, why: entry.why, ends: { ...remedy, manual: true } }];
  });
}

export function blockedText({ id, why, ends }: Stuck): string {
  return `${id} blocks the shutdown (${why}); ${ends.text}`;
}
