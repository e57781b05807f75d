/** Derives the users of disks from cluster.xml, the guests' definitions and the ledger. */
import { readTree } from '#src/base/xml/tree.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn as isEligible } from '#src/config/services/may-run.ts';
import { type DiskUse, guestDiskUses, writtenSources } from '#src/libvirt/disk-uses.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { type DiskUser, guestOf } from '#src/preflight/disks/conflicts.ts';
import { mayRunOn, needsEnable } from '#src/resources/rules/service-record.ts';

export interface ConfiguredUser extends DiskUser {
  readonly service: string;
  /** The service may run on this node, so its paths are valid here. */
  readonly isEligible: boolean;
  readonly isEnabled: boolean;
}

export interface ConfiguredUsersDeps extends Pick<NodeContext, 'self' | 'ledger'> {
  readonly agents: AgentRegistry;
  /** Returns the definition of a guest, if this node can get it. Absent on a node without libvirt. Never rejects. */
  readonly definitionOf: ((guest: ResourceConfig) => Promise<string | undefined>) | undefined;
}

export interface ConfiguredUsers {
  /** The resources that use disks. */
  resources(config: ClusterConfig): readonly (readonly [ServiceConfig, ResourceConfig])[];
  /** Reads the definitions that have changed. With `all`, also those that the cluster has not stored. Never rejects. */
  load(config: ClusterConfig, all?: boolean): Promise<void>;
  list(config: ClusterConfig): readonly ConfiguredUser[];
  /** The disks that the resource may write to. Undefined for a guest whose definition has not been read. */
  writtenBy(resource: ResourceConfig): readonly string[] | undefined;
}

export function createConfiguredUsers(deps: ConfiguredUsersDeps): ConfiguredUsers {
  const { agents, ledger, definitionOf } = deps;
  const found = new WeakMap<ClusterConfig['services'], ReturnType<ConfiguredUsers['resources']>>();
  const guests = new Map<
    string,
    { digest: string | undefined; disks: readonly DiskUse[]; written: readonly string[] }
  >();
  const isGuest = ({ type }: ResourceConfig): boolean => type === 'vm' && definitionOf !== undefined;
  const disksOf = (resource: ResourceConfig): readonly DiskUse[] =>
    (isGuest(resource) ? guests.get(resource.name)?.disks : agents.find(resource.type)?.disks?.(resource)) ??
    [];

  const resources: ConfiguredUsers['resources'] = ({ services }) => {
    const all =
      found.get(services) ??
      services.flatMap((service) =>
        startOrder(service)
          .filter((resource) => isGuest(resource) || disksOf(resource).length > 0)
          .map((resource) => [service, resource] as const),
      );
    found.set(services, all);
    return all;
  };

  return {
    resources,
    async load(config, all = false) {
      const reads = resources(config).map(async ([, resource]) => {
        const digest = guestRecord(ledger(), resource.name)?.digest;
        const isCurrent = digest === undefined ? !all : digest === guests.get(resource.name)?.digest;
        if (!isGuest(resource) || isCurrent) return;
        const xml = await definitionOf?.(resource);
        const root = xml === undefined ? undefined : readTree(xml);
        if (xml !== undefined)
          guests.set(resource.name, {
            digest,
            disks: guestDiskUses(xml),
            written: root ? writtenSources(root) : [],
          });
        else if (digest === undefined) guests.delete(resource.name);
      });
      await Promise.all(reads);
    },
    writtenBy: (resource) =>
      isGuest(resource) ? guests.get(resource.name)?.written : disksOf(resource).map(({ source }) => source),
    list: (config) =>
      resources(config).map(([service, resource]) => {
        const entry = serviceEntry(ledger(), service.id);
        return {
          id: resource.id,
          service: service.id,
          stage: 'configured',
          disks: disksOf(resource),
          isEligible: isEligible(service, config, deps.self),
          isEnabled: entry === undefined ? service.autostart : !needsEnable(entry),
        };
      }),
  };
}

export function isRecordedOn(ledger: Ledger, service: string, node: NodeId): boolean {
  const entry = serviceEntry(ledger, service);
  return entry !== undefined && mayRunOn(entry).includes(node);
}

/** The users that may be running on the node according to the ledger. */
export function recordedOn(
  users: readonly ConfiguredUser[],
  ledger: Ledger,
  node: { readonly id: NodeId; readonly name: string },
): readonly (DiskUser & { readonly service: string })[] {
  return users
    .filter(({ service }) => isRecordedOn(ledger, service, node.id))
    .map(({ id, service, disks }) => {
      const isStarted = serviceEntry(ledger, service)?.state === 'started';
      const used = lastUsed({ id }, ledger);
      // The definition of a running guest may have been edited since it started.
      const open = (isStarted ? (used ?? []) : []).map(
        (source): DiskUse => disks.find((disk) => isSource(disk, source)) ?? { source, access: 'exclusive' },
      );
      const stage = isStarted && used === undefined ? 'running' : 'assumed';
      return { id, service, node: node.name, stage, disks: open.length > 0 ? open : disks };
    });
}

/** The disks that the user also had when it last ran. It keeps them while it waits for a node. */
export function establishedDisks(user: DiskUser, ledger: Ledger): readonly DiskUse[] {
  const used = lastUsed(user, ledger);
  if (used !== undefined) return user.disks.filter((disk) => used.some((source) => isSource(disk, source)));
  const { lastOwner = 0, failedOn = [] } = serviceEntry(ledger, user.service ?? '') ?? {};
  return lastOwner === 0 || failedOn.some(({ diskInUse }) => diskInUse) ? [] : user.disks;
}

/** Undefined unless the user is a guest. */
function lastUsed(user: Pick<DiskUser, 'id'>, ledger: Ledger): readonly string[] | undefined {
  const guest = guestOf(user);
  return guest === undefined
    ? undefined
    : (usageRecord(ledger, guest)?.disks ?? []).map(({ source }) => source);
}

/** The usage record names a volume without its prefix, and a network disk without its server. */
function isSource(disk: DiskUse, recorded: string): boolean {
  return [recorded, `volume:${recorded}`].includes(disk.source) || disk.source.startsWith(`${recorded}@`);
}
