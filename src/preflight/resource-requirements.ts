/** Determines the host requirements of a resource from its type. */

import type { Attributes } from '#src/agents/attributes.ts';
import { given, parametersOf } from '#src/agents/mapped/mapped-type.ts';
import { TABLES } from '#src/agents/rgmanager-types.ts';
import { unsupportedAttributes } from '#src/agents/vm/attributes.ts';
import { candidateFiles } from '#src/agents/vm/definition-files.ts';
import { driverOf } from '#src/agents/vm/driver.ts';
import { hypervisorUri } from '#src/agents/vm/settings.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { XEN_URI } from '#src/libvirt/host-uri.ts';
import { firstProgram } from './command-line.ts';
import type { HostItem } from './requirements.ts';

/** A requirement of a resource, and the attributes that may specify it, the most likely first. */
export interface ResourceWant {
  readonly item: HostItem;
  readonly attributes: readonly string[];
}

type Reader = (attributes: Attributes, name: string) => readonly ResourceWant[];

const TYPES: Readonly<Record<string, Reader>> = {
  script: (attributes) => path('program', attributes, 'file'),
  process: (attributes) => [
    ...commandIn(attributes, 'command'),
    ...commandIn(attributes, 'check'),
    ...path('directory', attributes, 'cwd'),
  ],
  systemd: (attributes, name) => unit(given(attributes, 'unit') ?? name, 'unit', 'name'),
  drbd: (attributes, name) => [
    {
      item: { kind: 'drbd', name: given(attributes, 'resource') ?? name },
      attributes: ['resource', 'name'],
    },
  ],
  samba: (attributes) => unit(given(attributes, 'unit') ?? 'smbd', 'unit'),
  smb: (attributes) => unit(given(attributes, 'unit') ?? 'smbd', 'unit'),
  vm: (attributes, name) => [
    ...path('file', attributes, 'xmlfile'),
    ...guest(attributes, name),
    ...xenFile(attributes, name),
    ...(given(attributes, 'status_program') === '0' ? [] : commandIn(attributes, 'status_program')),
    // If the hypervisor is configured explicitly, the configuration check already covers this.
    ...(hypervisorUri(attributes) === undefined ? unsupportedAttributes(attributes, XEN_URI) : []).map(
      ({ name: attribute, why }): ResourceWant => ({
        item: { kind: 'not-xen', attribute, why },
        attributes: [attribute],
      }),
    ),
  ],
};

/** OCF agent parameters that refer to something on the host. */
const PARAMETERS: Readonly<
  Record<string, Readonly<Record<string, (value: string, all: Attributes) => HostItem | undefined>>>
> = {
  Filesystem: {
    device: blockDevice,
    directory: (value) => (value.startsWith('/') ? { kind: 'mountpoint', path: value } : undefined),
  },
  IPaddr2: { nic: (value) => ({ kind: 'interface', name: value.replace(/:.*/, '') }) },
  LVM: { volgrpname: (name) => ({ kind: 'group', name }) },
  'LVM-activate': { vgname: (name) => ({ kind: 'group', name }) },
  apache: { httpd: (value) => absolute('program', value), configfile: (value) => absolute('file', value) },
  drbd: { drbd_resource: (name) => ({ kind: 'drbd', name }) },
};

const UNIT = /^[A-Za-z0-9@:_.\\-]+$/;
const UNIT_SUFFIX = /\.(?:service|socket|timer|target|path|mount|automount|swap|slice|scope)$/;

export function wantsOf({ type, name, attributes }: ResourceConfig): readonly ResourceWant[] {
  if (type === 'ocf')
    return ofOcf(agentOf(attributes), withoutPrefix(attributes), (parameter) => [
      parameter,
      `param_${parameter}`,
    ]);
  const tables = TABLES.filter((table) => table.type === type);
  return [
    ...(TYPES[type]?.(attributes, name) ?? []),
    ...tables.flatMap((table) =>
      ofOcf(table.agent, parametersOf(table, attributes, name), (parameter) =>
        table.attributes
          .filter(({ to, shapes }) => to === parameter || shapes === parameter)
          .map((each) => each.name),
      ),
    ),
  ];
}

/** The directories on which the resources mount file systems, without trailing slashes. */
export function mountPointsOf(resources: readonly ResourceConfig[]): readonly string[] {
  return resources
    .flatMap(wantsOf)
    .flatMap(({ item }) => (item.kind === 'mountpoint' ? [item.path.replace(/\/+$/, '')] : []));
}

function ofOcf(
  agent: string | undefined,
  parameters: Attributes,
  attributesOf: (parameter: string) => readonly string[],
): readonly ResourceWant[] {
  if (agent === undefined) return [];
  const known = PARAMETERS[agent.split(':').at(-1) ?? ''] ?? {};
  const items = Object.entries(known).flatMap(([parameter, read]) => {
    const value = given(parameters, parameter);
    const item = value === undefined ? undefined : read(value, parameters);
    return item === undefined ? [] : [{ item, attributes: attributesOf(parameter) }];
  });
  return [{ item: { kind: 'agent', name: agent }, attributes: ['agent', 'type'] }, ...items];
}

/** Returns the OCF agent, such as `heartbeat:IPaddr2`, or undefined for an invalid name, which fails at start time. */
function agentOf(attributes: Attributes): string | undefined {
  const parts = (given(attributes, 'agent') ?? given(attributes, 'type') ?? '').split(':');
  const names = [parts.at(-2) ?? given(attributes, 'provider') ?? 'heartbeat', parts.at(-1) ?? ''];
  return names.every((name) => /^\w[\w.-]*$/.test(name)) ? names.join(':') : undefined;
}

function withoutPrefix(attributes: Attributes): Attributes {
  return Object.fromEntries(
    Object.entries(attributes).map(([name, value]) => [name.replace(/^param_/, ''), value]),
  );
}

/** Returns the device of a file system, except for network file systems and names that only mount can resolve. */
function blockDevice(value: string, { fstype, options }: Attributes): HostItem | undefined {
  if (/^(?:nfs4?|cifs|smb3?|ceph|glusterfs)$/.test(fstype ?? '')) return undefined;
  if (value.startsWith('/dev/')) return { kind: 'device', path: value };
  return absolute(/(?:^|,)r?bind(?:,|$)/.test(options ?? '') ? 'directory' : 'file', value);
}

function absolute(kind: 'program' | 'file' | 'directory', value: string): HostItem | undefined {
  return value.startsWith('/') ? { kind, path: value } : undefined;
}

function path(
  kind: 'program' | 'file' | 'directory',
  attributes: Attributes,
  name: string,
): readonly ResourceWant[] {
  const item = absolute(kind, given(attributes, name) ?? '');
  return item === undefined ? [] : [{ item, attributes: [name] }];
}

function commandIn(attributes: Attributes, name: string): readonly ResourceWant[] {
  const program = firstProgram(attributes[name] ?? '', given(attributes, 'cwd'));
  // A bare program name cannot be checked if the resource sets its own PATH.
  const ownPath = /(?:^|\s)PATH=/.test(`${attributes['env'] ?? ''} ${attributes[name] ?? ''}`);
  if (program === undefined || (ownPath && !program.startsWith('/'))) return [];
  return [{ item: { kind: 'program', path: program }, attributes: [name] }];
}

function unit(name: string, ...attributes: readonly string[]): readonly ResourceWant[] {
  if (!UNIT.test(name)) return [];
  return [{ item: { kind: 'unit', name: UNIT_SUFFIX.test(name) ? name : `${name}.service` }, attributes }];
}

/** A guest without a definition file must be defined in libvirt. */
function guest(attributes: Attributes, name: string): readonly ResourceWant[] {
  const uri = given(attributes, 'hypervisor_uri') ?? 'auto';
  const isDefined = ['xmlfile', 'path'].some((one) => given(attributes, one) !== undefined);
  const isHere = uri === 'auto' || uri === 'qemu:///system';
  return isDefined || !isHere ? [] : [{ item: { kind: 'guest', name }, attributes: ['name'] }];
}

function xenFile(attributes: Attributes, name: string): readonly ResourceWant[] {
  const driver = driverOf(hypervisorUri(attributes) ?? XEN_URI);
  if (driver.ownFiles === undefined) return [];
  const files = candidateFiles(name, attributes, driver, false);
  return [{ item: { kind: 'xen-file', files }, attributes: ['xmlfile', 'path', 'name'] }];
}
