/** The DRBD resources with the state of each copy, and the file systems and volume groups in cluster.xml. */
import type { ReplicationResult } from '#src/api/types/doctor.ts';
import type { DrbdResource } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Cell, ReplicaView, SyncState, VolumeView } from './model.ts';
import { worstOf } from './tones.ts';

type Report = ReplicationResult['nodes'][number];

interface Copy {
  readonly node: string;
  readonly report: Report | undefined;
  readonly resource: DrbdResource | undefined;
}

/** The names of the DRBD resources, each with the services that use it. */
export function drbdResourcesOf(config: ClusterConfig): ReadonlyMap<string, ClusterConfig['services']> {
  const uses = config.services.flatMap((service) =>
    startOrder(service).flatMap(({ type, name, attributes }) =>
      type === 'drbd' ? { name: attributes['resource'] ?? name, service } : [],
    ),
  );
  const groups = [...Map.groupBy(uses, ({ name }) => name)];
  return new Map(groups.map(([name, all]) => [name, all.map(({ service }) => service)]));
}

export function replicasOf(
  config: ClusterConfig,
  replication: ReplicationResult | undefined,
): readonly ReplicaView[] {
  return [...drbdResourcesOf(config)].map(([name, services]) => {
    const copies = config.nodes
      .filter(({ id }) => services.some((service) => mayRunOn(service, config, id)))
      .map(({ name: node }): Copy => {
        const report = replication?.nodes.find((one) => one.node === node);
        return { node, report, resource: report?.resources.find((one) => one.name === name) };
      });
    const users = services.flatMap(({ id, instanceOf }) => [id, instanceOf]);
    // A guest on shared storage does not contain the DRBD resource, but depends on the service that does.
    const dependents = config.services.filter(({ depend }) => depend.some((id) => users.includes(id)));
    return {
      name,
      services: [...services, ...dependents].map(({ id }) => id),
      state: syncStateOf(copies),
      copies: copies.map((copy) => ({ node: copy.node, ...copyCell(copy) })),
    };
  });
}

/** A resource is shown as in sync only if every copy has been reported as up to date. */
function syncStateOf(copies: readonly Copy[]): SyncState {
  const known = copies.flatMap(({ resource }) => resource ?? []);
  const connections = known.flatMap((one) => one.connections);
  const resyncs = connections.flatMap((one) => one.resyncs ?? []);
  const percents = resyncs.flatMap(({ done }) => done ?? []);
  if (known.some(({ suspended }) => suspended.length > 0)) return { text: 'I/O suspended', tone: 'bad' };
  if (resyncs.length > 0)
    return {
      text: 'resyncing',
      tone: 'careful',
      percent: percents.length === 0 ? null : Math.min(...percents),
    };
  if (connections.some(({ state }) => state !== 'Connected')) return { text: 'disconnected', tone: 'bad' };
  const cells = copies.map(copyCell);
  // The peer may be a host that cannot run the service, or one that cannot report its own state.
  const peerDisks = connections.flatMap((one) => (one.isClient ? [] : one.peerDisks));
  if (cells.some(({ tone }) => tone === 'bad') || peerDisks.some((disk) => disk !== 'UpToDate'))
    return { text: 'degraded', tone: 'bad' };
  return cells.every(({ tone }) => tone === 'good')
    ? { text: 'in sync', tone: 'good' }
    : { text: 'unknown', tone: 'dim' };
}

function copyCell({ report, resource }: Copy): Cell {
  if (report?.absence === 'not-member') return { text: 'offline', tone: 'dim' };
  if (report === undefined) return { text: 'unknown', tone: 'dim' };
  if (report.problem !== '') return { text: `unknown (${report.problem})`, tone: 'dim' };
  if (resource === undefined) return { text: 'down', tone: 'bad' };
  const { role, disks, connections, isClient } = resource;
  if (isClient) return { text: `${role}, configured without a disk`, tone: 'good' };
  const states = disks.length === 0 ? ['Diskless'] : [...new Set(disks)];
  const isResyncing = connections.some(({ resyncs = [] }) => resyncs.length > 0);
  const isCurrent = states.every((state) => state === 'UpToDate');
  return { text: [role, ...states].join(', '), tone: isCurrent ? 'good' : isResyncing ? 'careful' : 'bad' };
}

/** Summarizes the copies on one node: `3 in sync`, or `1 of 3 resyncing`. */
export function copiesOn(node: string, replicas: readonly ReplicaView[]): Cell | undefined {
  const states = replicas
    .filter(({ copies }) => copies.some((copy) => copy.node === node))
    .map(({ state }) => state);
  const worst = worstOf(states);
  if (worst === undefined) return undefined;
  const affected = worst.tone === 'good' ? states : states.filter(({ tone }) => tone !== 'good');
  const count = affected.length < states.length ? `${affected.length} of ${states.length}` : states.length;
  const text = affected.every((state) => state.text === worst.text) ? worst.text : 'degraded';
  return { text: `${count} ${text}`, tone: worst.tone };
}

const VOLUME_TYPES = ['fs', 'btrfs', 'clusterfs', 'gfs2', 'netfs', 'bind-mount', 'lvm', 'clvm'];

export function volumesOf({ services }: ClusterConfig): readonly VolumeView[] {
  return services.flatMap((service) =>
    startOrder(service)
      .filter(({ type }) => VOLUME_TYPES.includes(type))
      .map(({ type, name, attributes }) => {
        const { device, source, host, export: path, vg_name: group = name, lv_name: volume } = attributes;
        const logical = volume === undefined ? group : `${group}/${volume}`;
        return {
          service: service.id,
          type: attributes['fstype'] ?? type,
          source: device ?? source ?? (host === undefined ? logical : `${host}:${path}`),
          mountpoint: attributes['mountpoint'] ?? '',
        };
      }),
  );
}
