/** Chooses the minor, port and addresses of a new DRBD resource, and formats its file. */

import { privateLink } from '#src/admin/setup/private-link.ts';
import { LIST_ADDRESSES } from '#src/base/interfaces.ts';
import { listed } from '#src/conditions/format.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { type DrbdVersion, TRAITS } from '#src/drbd/versions.ts';
import { suggestedTimeout } from '#src/preflight/drbd/fencing-check.ts';
import { LIST_ROUTES, parseLinkUses } from '#src/preflight/link-use.ts';
import { fail, type Node } from '../node.ts';
import { settled } from '../plan.ts';
import { DRBD_DIRECTORY, hostOf, traitsOf } from '../tools/drbd.ts';
import type { NewDisk, Survey } from './design.ts';
import { planTuning } from './drbd-tuning.ts';

/** Picket removes only resource files that begin with this line. */
export const HEADER = '# Created by Picket. Keep this line, and keep the file identical on both nodes.\n';
const FIRST_PORT = 7789;
/** DRBD accepts a secret of up to 63 characters. */
const SECRET_BYTES = 24;

export const resourceFile = (name: string): string => `${DRBD_DIRECTORY}/${name}.res`;

export interface ResourceFile {
  readonly minor: number;
  readonly port: number;
  readonly ips: readonly string[];
  /** The heartbeat link of these addresses, if they belong to one. */
  readonly link: string | undefined;
  /** The text contains the shared secret, so only root may read the file. */
  text(version: DrbdVersion): string;
}

/** `absent` is the second node of the resource, if `disk.nodes` has only the first. */
export async function planResourceFile(
  survey: Survey,
  group: string,
  disk: NewDisk,
  absent?: NodeConfig,
): Promise<ResourceFile> {
  const { name, nodes, isShared } = disk;
  const { minor, port } = await freeNumbers(survey, name, absent !== undefined);
  const ips = await replicationAddresses(survey, disk, absent === undefined ? nodes : [...nodes, absent]);
  const link = nodes[0]?.addresses.find(({ ip }) => ip === ips[0])?.link;
  const secret = Buffer.from(survey.random.bytes(SECRET_BYTES)).toString('hex');
  const hostnames = await Promise.all(nodes.map(hostnameOf));
  if (absent !== undefined) hostnames.push(likelyHostname(survey, absent, hostnames[0] ?? ''));
  // A peer with 8.4 derives the IDs from the addresses after its upgrade, so a mixed pair must do the same.
  const hasIds = nodes.every((node) => traitsOf(node).hasNodeIds);
  const sections = hostnames.map(
    (hostname, index) =>
      `\ton "${hostname}" { address ${addressText(ips[index] ?? '', port)};${hasIds ? ` node-id ${index};` : ''} }`,
  );
  const tuning = await planTuning(survey.local, nodes, ips, isShared === true);
  const rates = tuning.disk.map((option) => `${option} `).join('');
  const fencing = 'fencing resource-and-stonith;';
  const net = [
    'protocol C; ping-int 2; verify-alg crc32c;',
    ...tuning.net,
    ...(isShared === true ? ['allow-two-primaries yes;'] : []),
  ].join(' ');
  const fencingIn = (section: string, version: DrbdVersion): string =>
    TRAITS[version].fencingSection === section ? `${fencing} ` : '';
  const text = (version: DrbdVersion): string => `${HEADER}resource "${name}" {
\tdevice /dev/drbd${minor} minor ${minor};
\tdisk "/dev/${group}/${name}";
\tmeta-disk internal;

${sections.join('\n')}

\t${TRAITS[version].autoPromotes ? 'options { auto-promote no; }\n\t' : ''}disk { ${rates}${fencingIn('disk', version)}}
\tnet {
\t\t${fencingIn('net', version)}${net}
\t\tcram-hmac-alg sha256;
\t\tshared-secret "${secret}";
\t}
\thandlers {
\t\tfence-peer          "/usr/bin/picket-drbd-fence-peer --timeout ${Math.ceil(suggestedTimeout(survey.config.heartbeat.deadtime) / 1_000)}";
\t\tunfence-peer        "/usr/bin/picket-drbd-unfence-peer unfence-peer";
\t\tafter-resync-target "/usr/bin/picket-drbd-unfence-peer after-resync-target";
\t}
}
`;
  return { minor, port, ips, link, text };
}

export async function hostnameOf(node: Node): Promise<string> {
  const hostname = (await node.text('/proc/sys/kernel/hostname'))?.trim() ?? '';
  return /^[\w.-]+$/.test(hostname)
    ? hostname
    : fail(`the host name of ${node.name} is not valid for DRBD; see uname -n`);
}

/** `own` is the local host name. A rebuild verifies the result. */
function likelyHostname({ local }: Survey, absent: NodeConfig, own: string): string {
  const [known] = local.definitions.flatMap((definition) => hostOf(definition, absent)?.names ?? []);
  return known ?? own.replace(/^[^.]*/, absent.name.split('.')[0] ?? '');
}

/** The numbers of an incomplete resource with the same name are reused. */
async function freeNumbers(
  { nodes, guests, config, local }: Survey,
  name: string,
  isAlone: boolean,
): Promise<Pick<ResourceFile, 'minor' | 'port'>> {
  // A guest that still refers to a removed device would otherwise write to the new disk.
  const paths = guests.flatMap(({ disks }) => disks.flatMap((disk) => disk.paths));
  const minors = new Set(numbersIn(paths.join('\n'), /^\/dev\/drbd(\d+)$/gm));
  const ports = new Set<number>();
  for (const node of nodes) {
    const { own = [], other = [] } = Object.groupBy(node.definitions, (one) =>
      one.name === name ? 'own' : 'other',
    );
    const reused = node.resources.some((one) => one.name === name) ? own[0]?.hosts[0] : undefined;
    const devices = numbersIn(await node.run(['ls', '/sys/block']), /^drbd(\d+)$/gm);
    const sockets = numbersIn(
      await node.run(['ss', '-Htn', 'state', 'listening', 'state', 'established']),
      /:(\d+)\s+\S+:\S+\s*$/gm,
    );
    for (const minor of devices) if (minor !== reused?.volumes[0]?.minor) minors.add(minor);
    for (const port of sockets) if (port !== reused?.port) ports.add(port);
    for (const { port = 0, volumes } of other.flatMap(({ hosts }) => hosts)) {
      ports.add(port);
      for (const { minor } of volumes) minors.add(minor);
    }
  }
  // The peer may have created resources while this node was absent, so each node then has its own share of the numbers.
  const step = isAlone ? config.nodes.length : 1;
  const offset = isAlone ? config.nodes.filter(({ id }) => id < local.id).length : 0;
  const firstFree = (used: ReadonlySet<number>, from: number): number =>
    used.has(from) ? firstFree(used, from + step) : from;
  return { minor: firstFree(minors, offset), port: firstFree(ports, FIRST_PORT + offset) };
}

function numbersIn(text: string, pattern: RegExp): readonly number[] {
  return [...text.matchAll(pattern)].map(([, number]) => Number(number));
}

/** The link is the requested one, or else the replication link. Without that role, it is inferred. */
async function replicationAddresses(
  survey: Survey,
  { name, nodes, link }: NewDisk,
  both: readonly NodeConfig[],
): Promise<readonly string[]> {
  const { config } = survey;
  const wanted = link ?? config.replicationLink;
  if (wanted !== undefined) return both.map((node) => addressOn(config, node, wanted));
  const existing = (nodes[0]?.definitions ?? [])
    .filter((definition) => definition.name !== name)
    .map((definition) => both.flatMap((node) => hostOf(definition, node)?.ips[0] ?? []))
    .find((ips) => ips.length === both.length);
  if (existing !== undefined) return existing;
  const detected = (await detectPrivateLink(config, nodes)) ?? config.heartbeat.links.at(-1) ?? '';
  return both.map((node) => addressOn(config, node, detected));
}

export function addressOn({ heartbeat }: ClusterConfig, { addresses }: NodeConfig, link: string): string {
  return (
    addresses.find((address) => address.link === link)?.ip ??
    fail(`cluster.xml has no link ${link}; its links are ${listed(heartbeat.links)}`)
  );
}

async function detectPrivateLink(config: ClusterConfig, nodes: readonly Node[]): Promise<string | undefined> {
  const hosts = await settled(
    nodes.map(async (node) => ({
      node,
      uses: parseLinkUses(await node.run(['ip', ...LIST_ADDRESSES]), await node.run(['ip', ...LIST_ROUTES])),
    })),
  );
  return privateLink(
    config.heartbeat.links.map((name) => ({
      name,
      uses: hosts.flatMap(({ node, uses }) => uses.get(addressOn(config, node, name)) ?? []),
    })),
  );
}

/** An address in the syntax of a resource file. */
export function addressText(ip: string, port: number): string {
  return `${ip.includes(':') ? `ipv6 [${ip}]` : ip}:${port}`;
}
