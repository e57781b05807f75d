/** Describes the nodes as they will be once the DRBD files name the new node, so that an ordinary rebuild can be planned. */

import { checksum } from '#src/base/checksum.ts';
import { NO_DISK } from '#src/drbd/condition.ts';
import type { DrbdDefinition } from '#src/drbd/definitions.ts';
import type { SurveyedNode } from './designs/design.ts';
import { countOf, replaced, withNodeIds } from './designs/drbd-addresses.ts';
import { addressOn, hostnameOf } from './designs/drbd-file.ts';
import { type Cluster, fail, type Node } from './node.ts';
import { hostOf } from './tools/drbd.ts';

export type Named = Pick<Node, 'id' | 'name' | 'addresses'>;

/** A resource file of the node that keeps its copy. */
export interface NewFile {
  readonly definition: DrbdDefinition;
  readonly text: string;
}

export interface Replacement {
  readonly old: Named;
  /** The old node as it is now; undefined if it is offline. */
  readonly leaving: SurveyedNode | undefined;
  readonly nodes: readonly SurveyedNode[];
  /** By the name of the resource. It omits the files that an interrupted command has already written. */
  readonly files: ReadonlyMap<string, NewFile>;
}

export async function surveyReplacement(
  cluster: Cluster,
  surveyed: readonly SurveyedNode[],
  fresh: SurveyedNode,
  old: Named,
): Promise<Replacement> {
  const files = new Map<string, NewFile>();
  const nodes: SurveyedNode[] = [];
  for (const node of surveyed.filter(({ id }) => id !== old.id)) {
    const own = node.definitions.filter((one) => hostOf(one, node) && hostOf(one, old));
    for (const one of own) files.set(one.name, await newFile(cluster, node, one, fresh, old));
    const changed = own.flatMap(({ name }) => files.get(name) ?? []);
    nodes.push({
      ...node,
      definitions: node.definitions.map(
        (one) => (own.includes(one) && files.get(one.name)?.definition) || one,
      ),
      text: async (path) =>
        changed.find(({ definition }) => definition.file === path)?.text ?? node.text(path),
    });
  }
  const leaving = surveyed.find(({ id }) => id === old.id);
  const stranded = leaving?.definitions.find(
    (one) =>
      hostOf(one, old) && !nodes.some(({ definitions }) => definitions.some(({ name }) => name === one.name)),
  );
  if (stranded !== undefined)
    fail(
      `only ${old.name} defines DRBD ${stranded.name}. First give it a second copy with: picket node rebuild NODE`,
    );
  return { old, leaving, nodes, files };
}

/** DRBD 8.4 makes a copy UpToDate when it connects to a peer without a disk, whatever that disk holds. */
export function lacksDisk(disks: readonly string[]): boolean {
  return disks.some((disk) => NO_DISK.has(disk));
}

/** Whether the old node is online, and still has a copy of the resource. */
export function isOnLeaving(replacement: Replacement | undefined, name: string): boolean {
  const { files, leaving } = replacement ?? {};
  if (leaving?.resources.some((one) => one.name === name && lacksDisk(one.disks))) return false;
  return files?.has(name) === true && leaving?.definitions.some((one) => one.name === name) === true;
}

async function newFile(
  { config }: Cluster,
  node: SurveyedNode,
  definition: DrbdDefinition,
  fresh: SurveyedNode,
  old: Named,
): Promise<NewFile> {
  const { name, file, hosts } = definition;
  const refuse = (cause: string): never =>
    fail(`DRBD ${name} cannot be moved: ${cause}. Nothing was changed`);
  if (node.id === fresh.id) refuse(`${fresh.name} already has its other copy`);
  if (hosts.length !== 2) refuse('it does not have exactly two hosts');
  if (node.definitions.some((one) => one !== definition && one.file === file))
    refuse(`${file} also defines other resources. On both nodes, move each resource to its own file`);
  const host = hostOf(definition, old);
  const { names: [oldName = ''] = [], ips: [from = ''] = [], port = 0 } = host ?? {};
  const link =
    old.addresses.find(({ ip }) => ip === from)?.link ??
    refuse(
      `${from} is not an address of a link in cluster.xml. Select a link with: picket drbd set-link LINK`,
    );
  const to = addressOn(config, fresh, link);
  const hostname = await hostnameOf(fresh);
  const text = await withNodeIds(node, name, (await node.text(file)) ?? '');
  const section = new RegExp(
    `(?<=^[^#\\n]*\\bon\\s+"?)${oldName.replaceAll(/\W/g, '\\$&')}(?="?\\s*\\{)`,
    'gm',
  );
  if (text.match(section)?.length !== 1 || countOf(text.replaceAll(/#.*/g, ''), from, port) !== 1)
    refuse(`${file} on ${node.name} does not have exactly one "on" section and address for ${old.name}`);
  return {
    definition: {
      ...definition,
      hosts: hosts.map((one) => (one === host ? { ...one, names: [hostname], ips: [to] } : one)),
    },
    text: replaced(
      withNewSecret(text.replace(section, hostname), hostname),
      [{ port, from, to }],
      'from',
      'to',
    ),
  };
}

/** The old node must not connect if it returns with its files. A repeated command derives the same secret. */
function withNewSecret(text: string, hostname: string): string {
  return text.replace(/(?<=\bshared-secret\s+"?)[^\s";]+/g, (secret) =>
    checksum(`${secret} ${hostname}`).slice(0, 48),
  );
}
