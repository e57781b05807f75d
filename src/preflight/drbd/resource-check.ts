/**
 * Checks this host's DRBD configuration against cluster.xml, and finds other software that interferes with DRBD. The
 * number of programs run does not depend on the number of resources.
 */

import { LIST_ADDRESSES } from '#src/base/interfaces.ts';
import { didYouMean, suggestion } from '#src/base/suggest.ts';
import { installCommand } from '#src/conditions/packages.ts';
import { type DrbdDefinition, hasCopy, nodesMeant, valuesOf } from '#src/drbd/definitions.ts';
import { setOption } from '#src/drbd/options.ts';
import { type AskPorts, ask, askAsRoot } from '#src/preflight/ask-host.ts';
import { firstProgram } from '#src/preflight/command-line.ts';
import { type LinkUses, parseLinkUses } from '#src/preflight/link-use.ts';
import { inspectPaths } from '#src/preflight/paths.ts';
import {
  type Complaint,
  error,
  type Requirement,
  type UnmetRequirement,
  warning,
} from '#src/preflight/requirements.ts';
import { askDistribution } from '../ask-outcome.ts';
import { isActive, unitStates } from '../other-units.ts';
import { dataComplaints } from './data-check.ts';
import { type DefinitionsHere, definitionsHere } from './definitions-here.ts';
import { fencingComplaints, HANDLERS } from './fencing-check.ts';
import { hostComplaints } from './hosts-check.ts';
import { groupComplaints, lvmComplaints } from './lvm-check.ts';
import { isFound, readLvmSettings } from './lvm-settings.ts';
import { networkComplaints } from './network-check.ts';
import { conflictingUnits, MULTIPATH, unitComplaints } from './units-check.ts';
import type { DrbdUse } from './use.ts';

const HANDLER_TYPE = 'picket_drbd_exec_t';
const HOME = '/usr/lib/picket';

type DrbdRequirement = Extract<Requirement, { kind: 'drbd' }>;
/** A resource that Picket promotes. */
type Kept = DrbdRequirement & { readonly use: DrbdUse };

interface UsedDefinition {
  readonly definition: DrbdDefinition;
  readonly use: DrbdUse;
}

interface ResourceComplaint {
  /** The first affected resource. */
  readonly resource: string;
  readonly complaint: Complaint;
}

/** Checks the required DRBD resources. Never rejects. */
export async function drbdFindings(
  ports: AskPorts,
  wanted: readonly DrbdRequirement[],
): Promise<readonly UnmetRequirement[]> {
  const kept = wanted.filter((one): one is Kept => one.use !== undefined);
  const [here, read] = await Promise.all([
    listResources(ports),
    kept.length === 0 ? undefined : definitionsHere(ports),
  ]);
  const missing = wanted
    .filter(({ use, name }) => use === undefined && here?.includes(name) === false)
    .map((one) => ({
      wanted: one,
      message: unknown(one.name),
      hint: suggestion(one.name, here ?? []) ?? 'drbdadm does not list it',
    }));
  return read === undefined ? missing : [...missing, ...(await keptFindings(ports, kept, here, read))];
}

/** `here` is the result of listResources. */
async function keptFindings(
  ports: AskPorts,
  kept: readonly Kept[],
  here: readonly string[] | undefined,
  { definitions, exit }: DefinitionsHere,
): Promise<readonly UnmetRequirement[]> {
  const names = kept.map(({ name }) => name);
  const used = kept.flatMap(({ name, use }) => {
    const definition = definitions?.find((one) => one.name === name);
    return definition === undefined ? [] : [{ definition, use }];
  });
  const isAlone = here?.every((name) => names.includes(name)) === true;
  const [addresses = '', ...ofHost] = await Promise.all([
    ask(ports, 'ip', LIST_ADDRESSES),
    exit && !definitions ? whyUnread(ports, exit.code, exit.stderr) : [],
    handlerComplaints(ports, used),
    lvmHere(ports, used, isAlone),
    interferenceComplaints(ports, names, isAlone),
  ]);
  const ofResources = [
    ...(definitions === undefined ? [] : undefinedResources(names, definitions)),
    ...resourceComplaints(used, here, parseLinkUses(addresses)),
  ];
  const byResource = Map.groupBy(ofResources, ({ resource }) => resource);
  return kept.flatMap((one, index) =>
    [
      ...(byResource.get(one.name) ?? []).map(({ complaint }) => complaint),
      ...(index === 0 ? ofHost.flat() : []),
    ].map((complaint) => ({ wanted: one, ...complaint })),
  );
}

/** Reports resources in cluster.xml that are missing from the DRBD configuration. */
function undefinedResources(
  names: readonly string[],
  definitions: readonly DrbdDefinition[],
): readonly ResourceComplaint[] {
  const defined = definitions.map(({ name }) => name);
  // Resource names often differ only in a number, so those that cluster.xml already uses are not suggested.
  const free = defined.filter((name) => !names.includes(name));
  return names
    .filter((name) => !defined.includes(name))
    .map((name) => {
      const hint =
        didYouMean(name, free) ??
        `copy /etc/drbd.d/${name}.res from the node that has it, or use picket node rebuild for a replaced host`;
      return { resource: name, complaint: error(unknown(name), hint) };
    });
}

function unknown(name: string): string {
  return `DRBD resource "${name}" is not defined on this host`;
}

/**
 * Finds units that would use DRBD devices, or start what depends on them, without Picket. `isAlone` means that the
 * host has no other DRBD resources. Never rejects.
 */
async function interferenceComplaints(
  ports: AskPorts,
  resources: readonly string[],
  isAlone: boolean,
): Promise<readonly Complaint[]> {
  const states = await unitStates(ports, conflictingUnits(resources));
  if (states === undefined) return [];
  const settings = isActive(states.get(MULTIPATH)) ? await ask(ports, 'multipath', ['-t']) : undefined;
  return [...unitComplaints(resources, states, isAlone), ...multipathComplaints(settings ?? '')];
}

/** Checks in the output of `multipath -t` that multipathd ignores DRBD devices. */
function multipathComplaints(settings: string): readonly Complaint[] {
  const patterns: Record<string, string[]> = { blacklist: [], blacklist_exceptions: [] };
  let section = '';
  for (const line of settings.split('\n')) {
    section = /^(\w+) \{/.exec(line)?.[1] ?? section;
    const pattern = /^\s+devnode "(.*)"$/.exec(line)?.[1];
    if (pattern !== undefined && Object.hasOwn(patterns, section)) patterns[section]?.push(pattern);
  }
  const { blacklist = [], blacklist_exceptions: exceptions = [] } = patterns;
  // Every version has a built-in blacklist, so output without one is in an unknown format.
  if (blacklist.length === 0) return [];
  const isMeant = (pattern: string): boolean | undefined => {
    const isNegated = pattern.startsWith('!');
    const found = isFound(isNegated ? pattern.slice(1) : pattern, 'drbd0');
    return found === undefined ? undefined : found !== isNegated;
  };
  const isOut = blacklist.map(isMeant);
  const isBackIn = exceptions.map(isMeant).includes(true);
  if (!isBackIn && (isOut.includes(true) || isOut.includes(undefined))) return [];
  return [
    warning(
      'multipathd opens DRBD devices on this host, which prevents DRBD from becoming Secondary',
      isBackIn
        ? 'remove the DRBD devices from blacklist_exceptions in /etc/multipath.conf, then run multipathd reconfigure'
        : 'add blacklist { devnode "^drbd" } to /etc/multipath.conf, then run multipathd reconfigure',
    ),
  ];
}

/** Checks that the Picket handlers named in the DRBD configuration are installed and may run. Never rejects. */
async function handlerComplaints(
  ports: AskPorts,
  used: readonly UsedDefinition[],
): Promise<readonly Complaint[]> {
  const programs = used
    .flatMap(({ definition }) => HANDLERS.flatMap((handler) => valuesOf(definition, handler, '')))
    .flatMap((command) => firstProgram(command) ?? [])
    .filter((program) => program.includes('picket-drbd-'));
  const seen = await inspectPaths(ports, programs);
  const installed = [...seen].flatMap(([program, { is }]) => (is === 'program' ? program : []));
  const unusable = [...seen].flatMap(([program, { is, elsewhere }]) => {
    const name = program.slice(program.lastIndexOf('/') + 1);
    const link = `ln -s /usr/lib/picket/bin/${name} ${program}`;
    if (is !== 'missing' && is !== 'file') return [];
    const found =
      is === 'file'
        ? warning(`the DRBD handler ${program} is not executable`, `chmod +x ${program}`)
        : warning(
            `the DRBD handler ${program} does not exist on this host`,
            elsewhere === undefined ? link : `it is installed as ${elsewhere}`,
          );
    return name.includes('unfence') ? found : { ...found, preventsFailover: true as const };
  });
  return [...unusable, ...(await selinuxComplaints(ports, installed))];
}

/**
 * Checks the LVM settings against the DRBD devices and their backing disks, without reading any disk. `isAlone` means
 * that the host has no other DRBD resources. Never rejects.
 */
async function lvmHere(
  ports: AskPorts,
  used: readonly UsedDefinition[],
  isAlone: boolean,
): Promise<readonly Complaint[]> {
  const relevant = used.filter(({ use }) => use.guest || use.holdsGroup);
  const volumes = relevant.flatMap(({ definition: { name, hosts }, use: { nodes, here, guest } }) => {
    const own = hosts.find((host) => nodesMeant(host, nodes).some((node) => node.name === here));
    return (own?.volumes ?? []).map((volume) => ({ ...volume, resource: name, guest }));
  });
  if (volumes.length === 0) return [];
  const paths = volumes.map(({ disk }) => (disk.startsWith('/') ? disk : '/'));
  const [lvm, linked = ''] = await Promise.all([
    readLvmSettings(ports),
    ask(ports, 'readlink', ['-m', '--', ...paths]),
  ]);
  if (lvm === undefined) return [];
  const { settings, listed } = lvm;
  const targets = linked.split('\n');
  const disks = volumes.map(({ minor, resource, guest }, index) => ({
    minor,
    resource,
    guest,
    underlying: [paths[index], targets[index]].flatMap((path) =>
      path?.startsWith('/dev/') === true ? path : [],
    ),
  }));
  const [ofGuests, ofGroups] = [disks.filter(({ guest }) => guest), disks.filter(({ guest }) => !guest)];
  const all = isAlone && used.every(({ use }) => use.guest);
  return [
    ...lvmComplaints(ofGuests, settings, { listed, all }),
    ...ofGroups.flatMap((disk) => groupComplaints(disk, settings, listed)),
  ];
}

/** Lists this host's resources, or returns undefined if drbdadm fails. This does not require the kernel module. */
async function listResources(ports: AskPorts): Promise<readonly string[] | undefined> {
  const output = await askAsRoot(ports, 'drbdadm', ['sh-resources']);
  return output?.split(/\s+/).filter((name) => name !== '');
}

async function whyUnread(ports: AskPorts, code: number, stderr: string): Promise<Complaint> {
  if (code === 0)
    return error(
      'DRBD was not checked because the output of drbdadm dump-xml on this host cannot be parsed',
      'see drbdadm dump',
    );
  if (code === 127)
    return error(
      'drbdadm is not installed on this host',
      installCommand(await askDistribution(ports), 'drbd-utils'),
    );
  // Only the position is reported, because the rest of the message may quote a secret.
  const place = /^(\S+:\d+): /m.exec(stderr)?.[1];
  return error(
    `drbdadm rejects the configuration on this host${place === undefined ? '' : ` at ${place}`}, so no resource can be brought up`,
    'run drbdadm dump for details',
  );
}

/**
 * Checks the DRBD resource definitions against cluster.xml. `here` lists the resources that drbdadm assigns to this
 * host, if known.
 */
export function resourceComplaints(
  used: readonly UsedDefinition[],
  here: readonly string[] | undefined,
  linkUses: LinkUses = new Map(),
): readonly ResourceComplaint[] {
  const found = used.flatMap(({ definition, use }) =>
    [
      ...hostComplaints(definition, use, here?.includes(definition.name)),
      ...fencingComplaints(definition, use),
      ...dataComplaints(definition, use),
      ...quorumComplaints(definition),
      ...networkComplaints(definition, use, linkUses),
    ].map((complaint) => ({ resource: definition.name, complaint })),
  );
  return mergeDuplicates(found);
}

/** Most settings apply to all resources, so identical problems are reported once, at the first resource. */
function mergeDuplicates(all: readonly ResourceComplaint[]): readonly ResourceComplaint[] {
  const alike = Map.groupBy(all, ({ complaint }) => JSON.stringify(complaint));
  return [...alike.values()].flatMap(([first, ...rest]) => {
    if (first === undefined || rest.length === 0) return first ?? [];
    const which = rest.length <= 3 ? rest.map(({ resource }) => resource).join(', ') : `${rest.length} more`;
    const message = `${first.complaint.message}; this also applies to ${which}`;
    return [{ ...first, complaint: { ...first.complaint, message } }];
  });
}

/** Checks that DRBD 9's own quorum survives the loss of a copy. DRBD tests it before it calls the fence-peer handler. */
function quorumComplaints(definition: DrbdDefinition): readonly Complaint[] {
  const copies = definition.hosts.filter(hasCopy).length;
  const setting = (name: string): string => valuesOf(definition, `options/${name}`, 'off')[0] ?? 'off';
  const required = (name: string): number => votesFor(setting(name), copies);
  if (required('quorum') === 0) return [];
  // A diskless node makes up for one missing vote, but only if the number of copies is even.
  const hasTiebreaker = copies % 2 === 0 && definition.hosts.length > copies;
  if (hasTiebreaker && required('quorum') === copies) return [];
  const name = ['quorum', 'quorum-minimum-redundancy'].find((one) => required(one) >= copies);
  if (name === undefined) return [];
  return [
    error(
      `with ${name} ${setting(name)} and ${copies} copies, DRBD stops writing if one copy is lost, so the service cannot fail over`,
      setOption(definition, `options/${name}`, `options { ${name} off; }`),
    ),
  ];
}

/** `setting` is `off`, `majority`, `all` or a number. */
function votesFor(setting: string, copies: number): number {
  if (setting === 'majority') return Math.floor(copies / 2) + 1;
  return setting === 'all' ? copies : Number(setting) || 0;
}

/**
 * Checks that SELinux allows DRBD to run Picket's handlers. See packaging/selinux/picket.cil. Checks the labels of
 * `handlers` instead of listing the modules, which is slow and requires root. A file has the label only while the module
 * is loaded. Never rejects.
 */
async function selinuxComplaints(
  ports: AskPorts,
  handlers: readonly string[],
): Promise<readonly Complaint[]> {
  if (handlers.length === 0 || (await ask(ports, 'getenforce', []))?.trim() !== 'Enforcing') return [];
  const contexts = await ask(ports, 'stat', ['--dereference', '--format=%C', '--', ...handlers]);
  const types = (contexts?.trim().split('\n') ?? []).map((context) => context.split(':')[2]);
  if (types.every((type) => type === HANDLER_TYPE)) return drbdPolicyComplaints(ports);
  return [
    warning(
      "SELinux is enforcing and Picket's policy module is not applied to the DRBD handlers, so SELinux may block them and prevent a failover",
      `semodule -X 200 -i ${HOME}/packaging/selinux/picket.cil && restorecon -R ${HOME}/bin`,
    ),
  ];
}

/** RHEL 10 confines the kernel's helpers, so drbdadm can start a handler only with the transition in that package. */
async function drbdPolicyComplaints(ports: AskPorts): Promise<readonly Complaint[]> {
  if (!(Number(await ask(ports, 'rpm', ['--eval', '%rhel'])) >= 10)) return [];
  const version = (await ask(ports, 'rpm', ['-q', '--queryformat', '%{VERSION}', 'drbd-selinux'])) ?? '0';
  if (version.localeCompare('9.34', 'en', { numeric: true }) >= 0) return [];
  const text = 'SELinux prevents DRBD from running its handlers, and therefore any failover';
  return [warning(text, 'install drbd-selinux 9.34 or later')];
}
