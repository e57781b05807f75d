/** Generates the first cluster.xml from the administrator's answers. */
import { withOwnReading, writeXml, type XmlText } from '#src/admin/import/xml-text.ts';
import { fenceDeviceElements, fenceMethods, hasFencing, type NodeFencing } from './node-fencing.ts';
import { deriveQuorum, staysPair } from './quorum-settings.ts';

export interface ClusterAnswers {
  readonly name: string;
  /** The names of the heartbeat networks. */
  readonly links: readonly string[];
  /** The link for replication and migration. */
  readonly replicationLink?: string | undefined;
  readonly nodes: readonly NodeAnswers[];
  /** A router that both nodes of a two-node cluster can reach. */
  readonly ping: string | undefined;
  /** A host outside the cluster that runs picket-witness. */
  readonly witness: string | undefined;
  /** Whether the hosts' watchdogs are used. Self-fencing requires them. */
  readonly watchdog: boolean;
  /** Whether every host feeds its BMC timer (`<bmc_timer>`), so that a peer can detect a crash from it. */
  readonly bmcWatchdog?: boolean;
  /** The addresses that receive alerts. */
  readonly alertMail?: string | undefined;
}

export interface NodeAnswers extends NodeFencing {
  readonly name: string;
  /** An address for each link. */
  readonly ips: readonly string[];
}

const REMARK = `<!--
  Created by picket init. This file is identical on every node, and picket service add, guest add and node add update it.
  To edit it, run: picket config edit. For the reference, see docs/cluster-xml.md.
  If your switch or hosting provider restricts MAC addresses, set network_probes="no" before you add a guest.
-->
`;

/** The generated text contains only those secrets that an agent cannot read from a script. */
export function clusterText(answers: ClusterAnswers): string {
  const { name, links, nodes, ping, witness, watchdog, bmcWatchdog = false } = answers;
  const heartbeat = {
    name: 'heartbeat',
    children: [
      ...links.map((link) => ({
        name: 'link',
        attributes: { name: link, role: link === answers.replicationLink ? 'replication' : undefined },
      })),
      ...(ping === undefined ? [] : [{ name: 'ping', attributes: { address: ping } }]),
    ],
  };
  const devices = fenceDeviceElements(nodes);
  const shape = { nodes: nodes.length, hasWitness: witness !== undefined, hasSelfFencing: watchdog };
  const quorum = deriveQuorum(shape);
  // Without a witness, three new nodes need neither a fence race nor a ping target if all of them vote.
  const hasVote = (index: number): boolean => index < 2 || witness === undefined || !staysPair(shape, false);
  const children: readonly XmlText[] = [
    heartbeat,
    ...(witness === undefined ? [] : [{ name: 'witness', attributes: { address: witness } }]),
    ...(bmcWatchdog ? [{ name: 'bmc_timer' }] : []),
    ...(watchdog ? [{ name: 'watchdog' }] : []),
    ...(quorum.policy === undefined
      ? []
      : [{ name: 'cman', attributes: { no_quorum_policy: quorum.policy } }]),
    {
      name: 'clusternodes',
      children: nodes.map((node, index) => clusterNode(node, index + 1, links, hasVote(index))),
    },
    ...(devices.length === 0 ? [] : [{ name: 'fencedevices', children: devices }]),
    ...(nodes.every(hasFencing) ? [] : [{ name: 'fence_daemon', attributes: { allow_none: 'yes' } }]),
    ...(answers.alertMail === undefined ? [] : [{ name: 'alert', attributes: { mail: answers.alertMail } }]),
    withOwnReading({ name: 'rm' }),
  ];
  const text = writeXml({ name: 'cluster', attributes: { name, config_version: '1' }, children });
  return text.replace('\n', `\n${REMARK}`);
}

export function clusterNode(
  node: NodeAnswers,
  id: number,
  links: readonly string[],
  hasVote: boolean,
): XmlText {
  const { name, ips } = node;
  const addresses = links.map((link, index) => ({ name: 'address', attributes: { link, ip: ips[index] } }));
  const methods = fenceMethods(node);
  return {
    name: 'clusternode',
    attributes: { name, nodeid: String(id), ...(!hasVote && { votes: '0' }) },
    children: [...addresses, ...(methods.length === 0 ? [] : [{ name: 'fence', children: methods }])],
  };
}
