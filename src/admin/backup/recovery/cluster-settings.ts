/** Divides a saved cluster.xml into the elements that a recovery adds, and those that the operator must set up again. */

import { elementLines } from '#src/admin/import/xml-text.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import { hasDomain } from '#src/admin/storage/scope.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import { commandLine } from '#src/conditions/step.ts';
import { SNAPSHOT_SERVICE } from '#src/config/edit/held-guests.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { CONFIG_FILE } from '../manifest.ts';
import { RESTIC_PREFIX } from '../restic/location.ts';
import { pathOf } from '../restic/snapshots.ts';
import type { SavedConfig } from './roster.ts';

export interface Additions {
  /** New lines of `<rm>`. */
  readonly lines: readonly string[];
  readonly summary: string;
  readonly warnings: readonly string[];
}

/** The resources that `picket disk init` and a restore create. */
const STORAGE = ['drbd', 'clvm', 'lvm', 'gfs2', 'dlm', 'lvmlockd'];
const OPTIONAL_ELEMENTS = ['alert', 'notify', 'witness', 'watchdog', 'bmc_timer'];

const nameOf = ({ attributes }: XmlNode): string => attributes['name'] ?? '';

export function isStorage(service: ServiceConfig): boolean {
  return service.instanceOf !== undefined && startOrder(service).every(({ type }) => STORAGE.includes(type));
}

/** An element that the cluster already has under the same name is kept. */
export async function additionsOf(cluster: Cluster, saved: SavedConfig): Promise<Additions> {
  const root = readTree(saved.text);
  const successors = successorsOf(saved.config, cluster.config);
  const domains = find(root, 'rm', 'failoverdomains', 'failoverdomain')
    .filter((domain) => !hasDomain(cluster.config, nameOf(domain)))
    .map((domain) => ({
      ...domain,
      children: domain.children.flatMap((member) => {
        const name = successors.get(nameOf(member).toLowerCase());
        return name === undefined ? [] : { ...member, attributes: { ...member.attributes, name } };
      }),
    }))
    .filter(({ children }) => children.length > 0);
  const checks: XmlNode[] = [];
  for (const check of find(root, 'rm', 'health'))
    if (
      !cluster.config.health.some(({ name }) => name === nameOf(check)) &&
      (await isPortable(cluster, check))
    )
      checks.push(check);
  const sections = find(root, 'rm', 'failoverdomains').slice(0, Math.min(1, domains.length));
  return {
    lines: [...sections.map((section) => ({ ...section, children: domains })), ...checks].flatMap(
      elementLines,
    ),
    summary: listed([
      ...domains.map((domain) => `the failover domain ${nameOf(domain)}`),
      ...checks.map((check) => `the health check ${nameOf(check)}`),
    ]),
    warnings: [...successors]
      .filter(([old, name]) => domains.length > 0 && old !== name?.toLowerCase())
      .map(([old, name]) => `In the failover domains, ${name ?? 'no node'} replaces ${old}.`),
  };
}

/** Nodes are matched by their names, and the remaining ones in the order of their IDs. The keys are in lowercase. */
function successorsOf(saved: ClusterConfig, present: ClusterConfig): ReadonlyMap<string, string | undefined> {
  const namesOf = ({ nodes }: ClusterConfig): string[] =>
    nodes.toSorted((a, b) => a.id - b.id).map(({ name }) => name);
  const [before, now] = [namesOf(saved), namesOf(present)];
  const unmatched = now.filter((name) => !before.some((old) => isSameHost(old, name)));
  return new Map(
    before.map((old) => [old.toLowerCase(), now.find((name) => isSameHost(old, name)) ?? unmatched.shift()]),
  );
}

/** A check of a missing interface would keep its guests down, and a backup must not select a program that root runs. */
async function isPortable({ nodes }: Cluster, { attributes: { carrier, ping } }: XmlNode): Promise<boolean> {
  if (carrier === undefined) return ping !== undefined;
  const found = await Promise.all(nodes.map((node) => node.text(`/sys/class/net/${carrier}/ifindex`)));
  return !found.includes(undefined);
}

/** Lists the parts of the saved cluster.xml that `text` lacks, apart from the guests and the nodes. */
export function missingParts(
  saved: SavedConfig | undefined,
  text: string,
  config: ClusterConfig,
): readonly string[] {
  if (saved === undefined)
    return ['any failover domains, other services and alerts, which these backups do not record'];
  const [before, now] = [readTree(saved.text), readTree(text)];
  const resources = config.services.flatMap(startOrder).map(({ id }) => id);
  const services = saved.config.services
    .filter((service) => !isStorage(service) && !service.id.startsWith(SNAPSHOT_SERVICE))
    .flatMap((service) => {
      const [id, all] = [service.instanceOf ?? service.id, startOrder(service)];
      if (!all.some(({ type }) => type === 'vm'))
        return config.services.some((one) => (one.instanceOf ?? one.id) === id) ? [] : id;
      return all
        .filter((one) => one.type !== 'vm' && !STORAGE.includes(one.type) && !resources.includes(one.id))
        .map((one) => `the resource ${one.id} of ${id}`);
    });
  const settingsOf = (root: XmlNode | undefined): readonly string[] => [
    ...find(root, 'rm')
      .flatMap(({ attributes }) => Object.entries(attributes))
      .filter(([key]) => key !== 'read_as')
      .map(([key, value]) => `${key}="${value}" in <rm>`),
    ...find(root, 'rm', 'health').map((check) => `the health check ${nameOf(check)}`),
    ...[['vm'], ['service', 'vm'], ['resources', 'vm']]
      .flatMap((path) => find(root, 'rm', ...path))
      .filter((guest) => find(guest, 'action').length > 0)
      .map((guest) => `the <action> elements of ${guest.attributes['ref'] ?? nameOf(guest)}`),
  ];
  const present = settingsOf(now);
  return [
    ...new Set(services),
    ...settingsOf(before).filter((setting) => !present.includes(setting)),
    ...OPTIONAL_ELEMENTS.filter((name) => find(before, name).length > find(now, name).length).map((name) =>
      name === 'alert' ? 'the alerts and their secrets, with: picket notify add' : `<${name}>`,
    ),
  ];
}

/** Returns the shell command that prints the file. */
export function readingCommand({ from: { source, guest, parts } }: SavedConfig): string {
  if (!source.startsWith(RESTIC_PREFIX)) return commandLine({ command: ['cat', `${source}/${CONFIG_FILE}`] });
  const repository = source.slice(RESTIC_PREFIX.length, source.lastIndexOf('#'));
  const file = [parts.at(-1)?.slice(0, 12) ?? '', pathOf(guest, parts.length > 1 ? 'index' : 'archive')];
  const command = ['restic', ...(repository === '' ? [] : ['-r', repository]), 'dump', ...file];
  return `${commandLine({ command })} | tar -xO ${CONFIG_FILE}`;
}
