/** Checks, defines, adds and starts a guest on planned disks, for `picket guest create`, `import` and `restore`. */

import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import { listed } from '#src/conditions/format.ts';
import { splitWords } from '#src/config/reading/attribute-values.ts';
import type { Scope } from '#src/config/services/may-run.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { withoutAbsent } from './absent-nodes.ts';
import type { GuestDisks } from './guest-disks.ts';
import { type Cluster, fail, type Node } from './node.ts';
import type { Plan, Step } from './plan.ts';
import { requireOk, waitUntilStarted } from './services.ts';
import { listGuests } from './tools/libvirt.ts';

export type GuestSettings = Pick<GuestAddCommand, 'attributes' | 'force'> & Scope;

export interface Addition {
  /** The ID of the guest's service. */
  readonly id: string;
  /** Throws if a node could not run the definition, which must omit the planned disks. Returns the warnings. */
  check(definition: string, verb: string, remedy?: string): Promise<readonly string[]>;
  /** Adds the guest, which must be defined, to cluster.xml. */
  add(): Promise<void>;
  readonly start: Step;
  /** Follows the start, because a node that has just rejoined can supply the guest's previous definition. */
  requireDisksInUse(): Promise<void>;
  /** The notes follow the message, one on each line. */
  result(notes?: readonly string[]): ReturnType<Plan['result']>;
}

export const DEFINITION_FILE = '/run/picket-storage.domain';
/** An encrypted disk may be unreadable without the TPM and the UEFI variables. */
const UNDEFINE = ['--snapshots-metadata', '--checkpoints-metadata', '--keep-nvram', '--keep-tpm'];

/** `service` is the ID of a service that the guest already has. */
export function planAddition(
  cluster: Cluster,
  name: string,
  disks: Pick<GuestDisks, 'service' | 'drives'>,
  { attributes: given, domain, nodes, force = false }: GuestSettings,
  service?: string,
): Addition {
  const { client, who } = cluster;
  const { depend: storage, ...resources } = disks.service;
  const depend = [...new Set([...storage, ...splitWords(given?.['depend'])])];
  const attributes = {
    ...given,
    ...(nodes && { nodes: nodes.join(' ') }),
    ...(depend.length > 0 && { depend: depend.join(' ') }),
  };
  const addition = {
    name,
    who,
    force,
    ...resources,
    attributes,
    ...withoutAbsent(cluster),
    ...(domain !== undefined && { domain }),
  };
  const id =
    service ?? `${addition.drbd.length > 0 || addition.volumes !== undefined ? 'service' : 'vm'}:${name}`;
  let owners: readonly string[] = [];
  return {
    id,
    async check(definition, verb, remedy) {
      const { ok, problems, message, report } = await client.guests.add({
        ...addition,
        dryRun: true,
        definition,
      });
      const causes = [`cannot ${verb} ${name}:`, ...(problems.length > 0 ? problems : [message])].join(
        '\n  ',
      );
      if (!ok) fail(remedy === undefined ? causes : `${causes}\n${remedy}`);
      const present = report?.nodes.filter(({ node }) => addition.without?.includes(node) !== true) ?? [];
      const findings = [...(report?.findings ?? []), ...present.flatMap((node) => node.findings)];
      const untested = [...new Set(present.flatMap(({ omitted = [] }) => omitted))];
      return [
        ...new Set(findings.map(({ text, fix }) => (fix === '' ? text : `${text} (${fix})`))),
        ...(untested.length === 0 ? [] : [`Not tested: ${untested.join(', ')}.`]),
      ];
    },
    add: async () => requireOk(await client.guests.add({ ...addition, dryRun: false })),
    start: {
      text: `Start ${name}`,
      async run() {
        const { code, message } = await client.service({ verb: 'enable', service: id, who });
        if (code !== 'SUCCESS' && code !== 'RUN') fail(`${message}; see picket why ${id}`);
        owners = await waitUntilStarted(cluster, id);
      },
    },
    async requireDisksInUse() {
      for (const node of cluster.nodes.filter((one) => owners.includes(one.name))) {
        const used = parseDomain(await node.run(['virsh', 'dumpxml', '--domain', name]))?.disks ?? [];
        const unused = disks.drives().find(({ path }) => !used.some(({ source }) => source === path));
        if (unused !== undefined)
          fail(
            `${name} is running on ${node.name} with another definition, which does not use ${unused.path}`,
          );
      }
    },
    result: (notes = []) => ({
      ok: true,
      message: [`Guest ${name} is running on ${listed(owners)}`, ...notes].join('\n'),
      service: id,
      node: owners[0],
      disk: disks.drives()[0]?.path,
      disks: disks.drives().map(({ path }) => path),
    }),
  };
}

export async function defineGuest(node: Node, definition: string): Promise<void> {
  await node.write(DEFINITION_FILE, definition, 0o600);
  await node.run(['virsh', 'define', '--file', DEFINITION_FILE]);
  await node.run(['rm', '-f', DEFINITION_FILE]);
}

export async function undefineGuest(node: Node, name: string, ...options: readonly string[]): Promise<void> {
  if ((await listGuests(node, '--all')).includes(name))
    await node.run(['virsh', 'undefine', '--domain', name, ...UNDEFINE, ...options]);
}
