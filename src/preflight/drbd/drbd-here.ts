/**
 * Looks how this host's DRBD is configured for what cluster.xml wants of it, and what on the host gets in its way. A few
 * programs in all, however many resources there are.
 */
import { didYouMean, suggestion } from '#src/config/suggest.ts';
import type { AskPorts } from '../ask-host.ts';
import type { Finding, Wanted } from '../wanted.ts';
import { besideComplaints } from './beside-here.ts';
import { error } from './complaint.ts';
import type { DrbdDefinition } from './definitions.ts';
import { handlerComplaints } from './handlers-here.ts';
import { lvmHere } from './lvm-here.ts';
import { listResources, type ReadDefinitions, readDefinitions } from './read-here.ts';
import { type ResourceComplaint, resourceComplaints } from './resources-check.ts';
import type { DrbdUse } from './use.ts';

type DrbdWanted = Extract<Wanted, { kind: 'drbd' }>;
/** A resource that Picket makes Primary. */
type Kept = DrbdWanted & { readonly use: DrbdUse };

/** Findings about the wanted resources of DRBD. Never rejects. */
export async function drbdFindings(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.filter((one): one is DrbdWanted => one.kind === 'drbd');
  if (wanted.length === 0) return [];
  const kept = wanted.filter((one): one is Kept => one.use !== undefined);
  const [here, read] = await Promise.all([
    listResources(ports),
    kept.length === 0 ? undefined : readDefinitions(ports),
  ]);
  const missing = wanted
    .filter(({ use, name }) => use === undefined && here?.includes(name) === false)
    .map((one) => ({
      wanted: one,
      message: unknown(one.name),
      hint: suggestion(one.name, here ?? []) ?? 'drbdadm does not show it',
    }));
  return read === undefined ? missing : [...missing, ...(await keptFindings(ports, kept, here, read))];
}

/** `here`: see listResources. */
async function keptFindings(
  ports: AskPorts,
  kept: readonly Kept[],
  here: readonly string[] | undefined,
  { definitions, complaints }: ReadDefinitions,
): Promise<readonly Finding[]> {
  const names = kept.map(({ name }) => name);
  const used = kept.flatMap(({ name, use }) => {
    const definition = definitions?.find((one) => one.name === name);
    return definition === undefined ? [] : [{ definition, use }];
  });
  const isAlone = here?.every((name) => names.includes(name)) === true;
  const ofHost = await Promise.all([
    handlerComplaints(ports, used),
    lvmHere(ports, used, isAlone),
    besideComplaints(ports, names, isAlone),
  ]);
  const ofResources = [
    ...(definitions === undefined ? [] : undefinedResources(names, definitions)),
    ...resourceComplaints(used, here),
  ];
  return kept.flatMap((one, index) =>
    [
      ...ofResources.flatMap(({ resource, complaint }) => (resource === one.name ? complaint : [])),
      ...(index === 0 ? [...complaints, ...ofHost.flat()] : []),
    ].map(({ severity, message, hint }) => ({
      wanted: one,
      ...(severity === 'error' && { severity }),
      message,
      hint,
    })),
  );
}

/** Resources of cluster.xml that no file of DRBD defines. */
function undefinedResources(
  names: readonly string[],
  definitions: readonly DrbdDefinition[],
): readonly ResourceComplaint[] {
  const defined = definitions.map(({ name }) => name);
  // Guests are often numbered: a resource that another one uses is not meant.
  const free = defined.filter((name) => !names.includes(name));
  return names
    .filter((name) => !defined.includes(name))
    .map((name) => {
      const hint = didYouMean(name, free) ?? `copy /etc/drbd.d/${name}.res from the node that has it`;
      return { resource: name, complaint: error(unknown(name), hint) };
    });
}

function unknown(name: string): string {
  return `this host sees no DRBD resource "${name}"`;
}
