/** Generates the first cluster.xml from the administrator's answers. */

import { writeXml, type XmlText } from '#src/config/import/xml-text.ts';
import { compatibleDriver } from '#src/fencing/drivers/select.ts';
import { CONFIG_DIRECTORY } from './inventory.ts';
import type { HostFile } from './place-files.ts';

export interface ClusterAnswers {
  readonly name: string;
  /** The names of the heartbeat networks. */
  readonly links: readonly string[];
  readonly nodes: readonly NodeAnswers[];
  /** A router that both nodes of a two-node cluster can reach. */
  readonly ping: string | undefined;
  /** A host outside the cluster that runs picket-witness. */
  readonly witness: string | undefined;
  /** Whether nodes without a fence device use watchdog self-fencing. */
  readonly watchdog: boolean;
}

export interface NodeAnswers {
  readonly name: string;
  /** An address for each link. */
  readonly ips: readonly string[];
  /** Undefined if the node has no fence device. */
  readonly bmc: BmcAnswers | undefined;
}

export interface BmcAnswers {
  readonly agent: string;
  readonly ip: string;
  readonly user: string;
  readonly password: string;
}

const REMARK = `<!--
  Created by picket init. This file is identical on every node, and picket service add, guest add and node add update it.
  To edit it manually, increase config_version and run: picket config push FILE. For the reference, see docs/cluster-xml.md.
-->
`;

/** The generated text contains no passwords. */
export function clusterText({ name, links, nodes, ping, witness, watchdog }: ClusterAnswers): string {
  const one = (element: string, attributes: XmlText['attributes']): XmlText => ({
    name: element,
    ...(attributes && { attributes }),
  });
  const heartbeat = {
    name: 'heartbeat',
    children: [
      ...links.map((link) => one('link', { name: link })),
      ...(ping === undefined ? [] : [one('ping', { address: ping })]),
    ],
  };
  const devices = nodes.flatMap((node) => (node.bmc === undefined ? [] : [fenceDevice(node.name, node.bmc)]));
  const isBare = nodes.some(({ bmc }) => bmc === undefined);
  const fencing = {
    ...(isBare && !watchdog && { allow_none: 'yes' }),
    // With the default interval, a changed BMC password would go unnoticed for five minutes.
    ...(devices.length > 0 && { fence_check_interval: '45s' }),
  };
  const children: readonly XmlText[] = [
    heartbeat,
    ...(witness === undefined ? [] : [one('witness', { address: witness })]),
    ...(watchdog ? [one('watchdog', { timeout: '10s' })] : []),
    // In a two-node cluster, services keep running without quorum by default. Watchdog fencing requires that they stop.
    ...(watchdog && nodes.length === 2 ? [one('cman', { no_quorum_policy: 'stop' })] : []),
    {
      name: 'clusternodes',
      children: nodes.map((node, index) => clusterNode(node, index + 1, links, watchdog)),
    },
    ...(devices.length === 0 ? [] : [{ name: 'fencedevices', children: devices }]),
    ...(Object.keys(fencing).length === 0 ? [] : [one('fence_daemon', fencing)]),
    one('rm', { overcommit: '1.0' }),
  ];
  const text = writeXml({ name: 'cluster', attributes: { name, config_version: '1' }, children });
  return text.replace('\n', `\n${REMARK}`);
}

/** One password file for each fence device. */
export function passwordFiles(nodes: readonly NodeAnswers[]): readonly HostFile[] {
  return nodes.flatMap(({ name, bmc }) =>
    bmc === undefined ? [] : [{ path: passwordFile(name), text: `${bmc.password}\n`, mode: '600' }],
  );
}

export function clusterNode(
  { name, ips, bmc }: NodeAnswers,
  id: number,
  links: readonly string[],
  watchdog: boolean,
): XmlText {
  const addresses = links.map((link, index) => ({ name: 'address', attributes: { link, ip: ips[index] } }));
  const device = { name: 'device', attributes: { name: deviceName(name) } };
  const method =
    bmc !== undefined
      ? [{ name: 'method', attributes: { name: 'bmc' }, children: [device] }]
      : watchdog
        ? [{ name: 'method', attributes: { name: 'self' } }]
        : [];
  return {
    name: 'clusternode',
    attributes: { name, nodeid: String(id) },
    children: [...addresses, ...(method.length === 0 ? [] : [{ name: 'fence', children: method }])],
  };
}

export function fenceDevice(node: string, bmc: BmcAnswers): XmlText {
  return { name: 'fencedevice', attributes: deviceAttributes(node, bmc) };
}

export function deviceAttributes(
  node: string,
  { agent, ip, user }: BmcAnswers,
): Readonly<Record<string, string>> {
  return {
    name: deviceName(node),
    agent,
    ip,
    username: user,
    password_script: `/bin/cat ${passwordFile(node)}`,
    ...compatibleDriver(agent)?.setupAttributes?.(agent),
  };
}

function deviceName(node: string): string {
  return `bmc-${node}`;
}

function passwordFile(node: string): string {
  return `${CONFIG_DIRECTORY}/fence-${deviceName(node)}.passwd`;
}
