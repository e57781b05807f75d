/**
 * Decides whether a lost node that lacks only its daemon is fenced. Its services presumably still work, so it is spared
 * until a service is down or suspended, and the fence would restore that service. Sparing only delays a fence: the node
 * remains lost, and no service starts elsewhere.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { disklessDependent } from '#src/cluster/fencing/host-rank.ts';
import type { ClusterPrerequisites } from '#src/cluster/health/cluster-prerequisites.ts';
import { copyRecordOf } from '#src/cluster/ledger/drbd-records.ts';
import type { NetworkState } from '#src/cluster/ledger/health-records.ts';
import { currentTerms } from '#src/cluster/ledger/watchdog-terms.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import { peerGrace } from '#src/config/membership/peer-grace.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn as isAllowedOn } from '#src/config/services/may-run.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import { returnsTo } from '#src/resources/flapping.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';
import { isOnItsWay } from '#src/resources/rules/relations.ts';
import { establishedState, wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface SparingDeps extends Pick<NodeContext, 'clock' | 'config' | 'log' | 'ledger' | 'nodeName'> {
  readonly view: View;
  readonly membership: Pick<Membership, 'peer' | 'lacksDaemon' | 'keeperBoot' | 'isHeldUnwritable'>;
  readonly lost: () => readonly NodeId[];
  readonly services: Pick<ServiceController, 'index' | 'entry' | 'ranks'>;
  readonly unready: ClusterPrerequisites['unready'];
  readonly isGuest: (service: ServiceConfig) => boolean;
  /** See orphaned-migrations.ts. */
  readonly isDownInMigration: (service: string, entry: ServiceEntry) => boolean;
  readonly isShuttingDown: () => boolean;
  /** Whether an operator has restricted starts, which a fence would not change. */
  readonly areStartsRestricted: () => boolean;
  /** Whether this node's DRBD or a lockspace is blocked until the lost nodes are fenced or reconnected. */
  readonly storageAwaitsFence: () => boolean;
  /** See silent-networks.ts. */
  readonly silentNetworks: (node: NodeId) => readonly string[];
  /** The service's networks on this node. */
  readonly networks: (service: ServiceConfig) => readonly NetworkState[];
}

/** The ports of a switch that has restarted come up as much as 30 s apart. */
const UNREACHABLE_MS: Millis = 45_000;
const NO_BENEFIT = 'a fence would restore no service';

/** Returns a function that gives the reason why a node is spared, or undefined. It must be called about once per second. */
export function createSparing(deps: SparingDeps): (node: NodeId) => string | undefined {
  const { clock, config, membership, services, view } = deps;
  const members = view.members.map(({ id }) => id);
  /** Since when each fault that may end automatically has been present. */
  const faults = new Map<string, Millis>();

  function hasLasted(fault: string, isPresent: boolean, ms: Millis): boolean {
    if (!isPresent) faults.delete(fault);
    else if (!faults.has(fault)) faults.set(fault, clock.now());
    return isPresent && clock.now() - (faults.get(fault) ?? 0) >= ms;
  }

  /** A node that cannot write is lost instead of held if one of its services was in transition. */
  function isRunning(node: NodeId): boolean {
    const { incarnation } = nodeRecord(deps.ledger(), node);
    return membership.lacksDaemon(node, incarnation?.boot) || membership.isHeldUnwritable(node);
  }

  const ownerOf = ({ id }: ServiceConfig): NodeId => services.entry(id)?.owner ?? 0;

  /** The members on which the service could start after the fence. */
  function targetsOf({ id }: ServiceConfig): readonly NodeId[] {
    if (services.entry(id)?.frozen === true || deps.areStartsRestricted()) return [];
    return services
      .ranks(id, { withGroup: true, anyNetwork: true })
      .flatMap(({ node, eligible }) => (eligible && members.includes(node) ? node : []));
  }

  const canStart = (service: ServiceConfig): boolean => targetsOf(service).length > 0;

  /** Returns the resource whose copy on that member is usable, but disconnected. */
  function disconnectedCopy(member: NodeId, service: ServiceConfig): string | undefined {
    const { start, copy } = deps.unready(member, service);
    return start === undefined && copy?.fault === 'disconnected' ? copy.resource : undefined;
  }

  /** DRBD suspends a Primary that loses its peer, until one of the copies has been outdated. A diskless Primary has no data. */
  function isSuspended(service: ServiceConfig, node: NodeId): boolean {
    const owner = ownerOf(service);
    if (owner === node)
      return members.some((id) => disconnectedCopy(id, service) !== undefined) && canStart(service);
    const resource = members.includes(owner) ? disconnectedCopy(owner, service) : undefined;
    if (resource === undefined || !isAllowedOn(service, config(), node)) return false;
    const mark = copyRecordOf(deps.ledger(), owner, resource)?.diverged;
    return mark === undefined || mark.isPending === true;
  }

  function isUnreachable(service: ServiceConfig, silent: readonly string[]): boolean {
    if (config().onNetworkLoss !== 'migrate') return false;
    const networks = deps.networks(service);
    const isLost = ({ name, state }: NetworkState): boolean =>
      silent.includes(name) && (state === 'up' || state === 'flapping');
    return networks.length > 0 && networks.every(isLost) && canStart(service);
  }

  /** Whether the service is down, and cannot start or complete its operation until the lost nodes are fenced. */
  function isDown(service: ServiceConfig, lost: readonly NodeId[]): boolean {
    const entry = services.entry(service.id);
    if (entry === undefined) return false;
    if (wantsStart(entry)) {
      const targets = targetsOf(service);
      // A restart in place does not wait for the lost nodes.
      return targets.length > 0 && !targets.includes(returnsTo(entry));
    }
    if (isMigrating(entry)) return deps.isDownInMigration(service.id, entry);
    if (!lost.includes(entry.owner) || entry.after === 'stop' || entry.after === 'disable') return false;
    const isInterrupted = isOnItsWay(entry) && establishedState(entry) !== 'started';
    const hasCrashed = establishedState(entry) === 'started' && !isRunning(entry.owner);
    return (isInterrupted || hasCrashed) && canStart(service);
  }

  /** A lost DRBD connection gets as much time to recover as between members. */
  function whyStorageWaits(node: NodeId): string | undefined {
    const isBlocked = deps.storageAwaitsFence() || config().services.some((one) => isSuspended(one, node));
    const grace = peerGrace(config().heartbeat.deadtime);
    return hasLasted(`storage ${node}`, isBlocked, grace) ? 'I/O is suspended' : undefined;
  }

  /** Whether a member's copy of one of the node's disks is being updated, or may connect soon, as after a boot. */
  function awaitsCopies(node: NodeId): boolean {
    const unusable = services.index.on(node).flatMap((service) => {
      if (!startOrder(service).some(({ type }) => type === 'drbd')) return [];
      const holders = members.filter((id) => isAllowedOn(service, config(), id));
      const copies = holders.map((id) => deps.unready(id, service));
      // A node that has just joined has not brought up its devices yet.
      return copies.flatMap(({ start, copy }) =>
        start === undefined ? [] : (copy?.fault ?? 'disconnected'),
      );
    });
    const mayConnect = unusable.includes('disconnected');
    const isOverdue = hasLasted(`copies ${node}`, mayConnect, peerGrace(config().heartbeat.deadtime));
    return unusable.includes('resyncing') || (mayConnect && !isOverdue);
  }

  function whyServiceWaits(node: NodeId): string | undefined {
    const lost = deps.lost();
    const down = config().services.find((one) => isDown(one, lost));
    if (down !== undefined) return `${down.id} is down`;
    const silent = deps.silentNetworks(node);
    const cutOff = services.index.on(node).find((one) => ownerOf(one) === node && isUnreachable(one, silent));
    return hasLasted(`network ${node}`, cutOff !== undefined, UNREACHABLE_MS)
      ? `${cutOff?.id} has lost its network`
      : undefined;
  }

  return (node) => {
    if (!isRunning(node) || deps.isShuttingDown()) return undefined;
    const name = deps.nodeName(node);
    const dependent = disklessDependent({ config: config(), ledger: deps.ledger(), view }, node);
    const hasKeeper = membership.keeperBoot(node) !== undefined;
    // A watchdog that no process feeds has reset its host, so a closed port then shows that Picket was stopped there.
    const isSilent = (membership.peer(node)?.silentFor ?? Infinity) > config().heartbeat.initdead;
    if (!hasKeeper && isSilent && currentTerms(deps.ledger(), node)?.armed === true) return undefined;
    if (hasKeeper && nodeRecord(deps.ledger(), node).idle) return NO_BENEFIT;
    // A closed port is weaker evidence than a keeper, and other services than guests restart quickly.
    if (!hasKeeper && dependent === undefined && !services.index.on(node).some(deps.isGuest))
      return undefined;
    // A start does not justify a fence that would leave another service without its data.
    const isNeeded = awaitsCopies(node) || dependent !== undefined;
    const need = whyStorageWaits(node) ?? (isNeeded ? undefined : whyServiceWaits(node));
    if (need !== undefined) {
      deps.log.warn(
        { node: name, reason: need },
        'a service is waiting for the fence of a host without a daemon',
      );
      return undefined;
    }
    if (dependent !== undefined) return `${dependent} has no local disk, and is using the copy on ${name}`;
    return isNeeded ? `DRBD has not updated the other copies of the disks on ${name} yet` : NO_BENEFIT;
  };
}
