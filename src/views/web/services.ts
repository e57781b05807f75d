/** The services for the page's table, and the resource tree of one service. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { ADDRESS_AGENTS } from '#src/base/address.ts';
import { duration } from '#src/base/elapsed-time.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { memoryText } from '#src/conditions/format.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { serviceStates } from '#src/views/derived/services.ts';
import { lastGoodCell } from '#src/views/status/backups.ts';
import { serviceRows } from '#src/views/status/services.ts';
import { guestMemory } from './memory.ts';
import type { BackupView, ReplicaView, ResourceView, ServiceView } from './model.ts';
import { cellOf, TONES, tableOf, worstOf } from './tones.ts';

/** Sorted like the table in `picket status`: the most urgent first, then in the order of cluster.xml. */
export function servicesOf(
  status: StatusDocument,
  config: ClusterConfig | undefined,
  replicas: readonly ReplicaView[],
): readonly ServiceView[] {
  const byId = new Map(status.services.map((service) => [service.id, service]));
  const configs = new Map(config?.services.map((service) => [service.id, service]));
  return tableOf(serviceRows(status, TONES)).rows.flatMap(
    ([id, state, owner, , why]): readonly ServiceView[] => {
      const service = byId.get(id?.text ?? '');
      if (service === undefined || state === undefined) return [];
      const { migration, lastKnown } = service;
      const { since } =
        status.nodes.find(({ name, standing }) => name === service.owner && standing === 'lost') ?? service;
      const configured = configs.get(service.id);
      const mib = guestMemory(status, service.id);
      const disks = worstOf(
        replicas.filter((one) => one.services.includes(service.id)).map((one) => one.state),
      );
      const backup = backupOf(service.id, status);
      const isDown = serviceStates(service, status).some((one) => hasCode(one, 'service.down'));
      const text = service.yieldedTo === undefined ? state.text : `${state.text} [yielded]`;
      const isOutage = isDown || service.state.startsWith('recover');
      return [
        {
          id: service.id,
          name: service.id.slice(service.id.indexOf(':') + 1),
          kind: service.hasGuest || service.id.startsWith('vm:') ? 'Guest' : 'Service',
          tone: isOutage || lastKnown !== undefined ? 'bad' : state.tone,
          ...(lastKnown !== undefined && { unknown: true }),
          ...(lastKnown === undefined && service.yieldedTo !== undefined && { yielded: true }),
          owner: owner?.text ?? '',
          state: lastKnown === undefined ? text : `last known: ${lastKnown.state}`,
          node: nodeOf(service),
          since: { at: since, text: since > 0 ? duration(status.at - since) : '' },
          why: lastKnown === undefined ? (why?.text ?? '') : '',
          addresses: configured === undefined ? [] : startOrder(configured).flatMap(addressOf),
          memory: { mib, text: mib === 0 ? '' : memoryText(mib) },
          ...(disks && { disks }),
          ...(backup && { backup }),
          ...(migration !== undefined && { percent: migration.percent }),
        },
      ];
    },
  );
}

/** A service with several guests shows its worst or oldest backup, and the progress of any running one. */
function backupOf(id: string, { backups, at }: StatusDocument): BackupView | undefined {
  if (backups === undefined) return undefined;
  const guests = backups.guests.filter(({ service }) => service === id);
  const cells = guests.map((one) => ({
    ...cellOf(lastGoodCell(one, backups, at, TONES)),
    at: one.lastGood?.at ?? 0,
  }));
  const worst = worstOf(cells.sort((a, b) => a.at - b.at));
  const running = guests.find((one) => one.running !== null)?.running;
  return worst && { ...worst, ...(running && { percent: running.percent }) };
}

function nodeOf({ owner, lastKnown }: ServiceStatus): string {
  return owner ?? lastKnown?.owner ?? '';
}

function addressOf({ type, attributes }: ResourceConfig): readonly string[] {
  const agent = (attributes['agent'] ?? attributes['type'])?.split(':').at(-1) ?? '';
  const address = {
    ip: attributes['address'],
    ocf: attributes[ADDRESS_AGENTS[agent] ?? ''],
    vm: /^ping:(.+)$|^tcp:(.+):\d+$/
      .exec(attributes['alive'] ?? '')
      ?.slice(1)
      .join(''),
  }[type];
  return address === undefined ? [] : [address.replace(/\/.*/, '')];
}

/** Read-only links see these attributes too, so command lines, options and environments are never listed. */
const SHOWN_ATTRIBUTES = [
  ...['agent', 'unit', 'file', 'resource', 'vg_name', 'lv_name', 'ip', 'device', 'source', 'host', 'export'],
  ...['mountpoint', 'directory', 'fstype', 'target'],
];

export function resourceTree(service: ServiceConfig, status: StatusDocument): readonly ResourceView[] {
  const order = startOrder(service);
  const problems = [
    ...(status.services.find(({ id }) => id === service.id)?.partial ?? []),
    ...(status.degraded ?? []).filter((one) => one.service === service.id),
  ];
  const tree = (siblings: readonly ResourceConfig[]): readonly ResourceView[] =>
    order
      .filter((resource) => siblings.includes(resource))
      .map(({ id, type, name, attributes, children }) => ({
        type,
        name,
        detail: SHOWN_ATTRIBUTES.flatMap((key) => attributes[key] ?? [])
          .filter((value) => value !== name)
          .join(', '),
        problem: problems.find(({ resource }) => resource === id)?.why ?? '',
        children: tree(children),
      }));
  return tree(service.resources);
}
