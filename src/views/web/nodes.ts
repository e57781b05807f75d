/** The nodes, each with its links, fence methods, memory and DRBD copies. */
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import type { ClusterConfig, FenceDevice } from '#src/config/model.ts';
import { ARMED, fencingRows, toBeFenced } from '#src/views/status/fencing.ts';
import { linkReason, nodeRows, withoutDeafLinks } from '#src/views/status/nodes.ts';
import { nodeBuild } from '#src/views/status/versions.ts';
import { memoryOf } from './memory.ts';
import type { NodeView, ReplicaView } from './model.ts';
import { copiesOn } from './storage.ts';
import { TONES, tableOf } from './tones.ts';

export function nodesOf(
  status: StatusDocument,
  config: ClusterConfig | undefined,
  replicas: readonly ReplicaView[],
): readonly NodeView[] {
  const rows = tableOf(nodeRows(status, TONES)).rows;
  const fencing = tableOf(fencingRows(status, TONES)).rows;
  const matters = new Set(toBeFenced(status).map(({ name }) => name));
  return withoutDeafLinks(status.nodes).map((node, index) => {
    const [, state, since, , why] = rows[index] ?? [];
    const tone = fencing.find(([name]) => name?.text === node.name)?.[1]?.tone ?? 'plain';
    const methods = config?.nodes.find(({ name }) => name === node.name)?.fence ?? [];
    const memory = memoryOf(node, status);
    const copies = copiesOn(node.name, replicas);
    return {
      name: node.name,
      local: node.local,
      isMember: node.standing === 'member',
      tone: state?.tone ?? 'plain',
      state: state?.text ?? '',
      // Without a membership view, the node's stored state may be outdated, so its time is not shown.
      since: status.view === null ? '' : (since?.text ?? ''),
      why: why?.text ?? '',
      // The links of a node that left cleanly are still reported as up for one more deadtime.
      links: node.standing === 'left' ? [] : linksOf(node),
      fencing:
        node.fencing !== undefined && matters.has(node.name)
          ? { text: ARMED[node.fencing.armed], tone }
          : { text: '', tone: 'plain' },
      methods: methods.map(({ name, devices }) => ({ name, devices: [...new Set(devices.map(deviceText))] })),
      version: nodeBuild(node),
      ...(memory && { memory }),
      ...(copies && { copies }),
    };
  });
}

function linksOf({ links, local }: NodeStatus): NodeView['links'] {
  return links.map((link) => {
    const { name, address, up } = link;
    const state = up ? (local ? '' : 'up') : linkReason(link, local);
    return { name, up, text: [address, state].filter((one) => one !== '').join(': ') };
  });
}

function deviceText({ name, attributes }: FenceDevice): string {
  const address = attributes['ip'] ?? attributes['ipaddr'];
  return address === undefined ? name : `${name} (${address})`;
}
