/**
 * Looks how this host's DRBD is configured for what cluster.xml wants of it, and what on the host gets in its way. A few
 * programs in all, however many resources there are.
 */
import { didYouMean, suggestion } from '#src/config/suggest.ts';
import { type AskPorts, ask, askAsRoot, tellAsRoot } from '#src/preflight/ask-host.ts';
import { firstProgram } from '#src/preflight/command-line.ts';
import { lookAtPaths } from '#src/preflight/paths-here.ts';
import { isActive, unitStates } from '#src/preflight/unit-states.ts';
import { type Complaint, error, type Finding, type Wanted, warning } from '#src/preflight/wanted.ts';
import { dataComplaints } from './data-check.ts';
import { type DrbdDefinition, parseDefinitions, valuesOf } from './definitions.ts';
import { fencingComplaints, HANDLERS } from './fencing-check.ts';
import { hostComplaints, nodesMeant } from './hosts-check.ts';
import { lvmComplaints } from './lvm-check.ts';
import { isFound, LVM_SETTINGS, parseLvmSettings } from './lvm-settings.ts';
import { MULTIPATH, unitComplaints, unitsBeside } from './units-check.ts';
import type { DrbdUse } from './use.ts';

type DrbdWanted = Extract<Wanted, { kind: 'drbd' }>;
/** A resource that Picket makes Primary. */
type Kept = DrbdWanted & { readonly use: DrbdUse };

interface UsedDefinition {
  readonly definition: DrbdDefinition;
  readonly use: DrbdUse;
}

interface ResourceComplaint {
  /** The first resource that it is about. */
  readonly resource: string;
  readonly complaint: Complaint;
}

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
    ].map((complaint) => ({ wanted: one, ...complaint })),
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

/**
 * Looks for units on this host that would use DRBD's devices, or start what stands on them, beside Picket. `isAlone`:
 * whether the host has no other DRBD resources than those. Never rejects.
 */
async function besideComplaints(
  ports: AskPorts,
  resources: readonly string[],
  isAlone: boolean,
): Promise<readonly Complaint[]> {
  const states = await unitStates(ports, unitsBeside(resources));
  if (states === undefined) return [];
  const settings = isActive(states.get(MULTIPATH)) ? await ask(ports, 'multipath', ['-t']) : undefined;
  return [...unitComplaints(resources, states, isAlone), ...multipathComplaints(settings ?? '')];
}

/** Whether multipathd leaves DRBD's devices alone, by what `multipath -t` says of its settings. Pure. */
function multipathComplaints(settings: string): readonly Complaint[] {
  const patterns: Record<string, string[]> = { blacklist: [], blacklist_exceptions: [] };
  let section = '';
  for (const line of settings.split('\n')) {
    section = /^(\w+) \{/.exec(line)?.[1] ?? section;
    const pattern = /^\s+devnode "(.*)"$/.exec(line)?.[1];
    if (pattern !== undefined && Object.hasOwn(patterns, section)) patterns[section]?.push(pattern);
  }
  const { blacklist = [], blacklist_exceptions: exceptions = [] } = patterns;
  // No version is without a blacklist of its own: this is something else.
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
      "multipathd opens DRBD devices on this host: then DRBD can't become Secondary",
      isBackIn
        ? 'take them out of blacklist_exceptions in /etc/multipath.conf, then multipathd reconfigure'
        : 'write blacklist { devnode "^drbd" } into /etc/multipath.conf, then multipathd reconfigure',
    ),
  ];
}

/**
 * Looks whether Picket's programs are there that DRBD calls on this host. Never rejects.
 */
async function handlerComplaints(
  ports: AskPorts,
  used: readonly UsedDefinition[],
): Promise<readonly Complaint[]> {
  const programs = used
    .flatMap(({ definition }) => HANDLERS.flatMap((handler) => valuesOf(definition, handler, '')))
    .flatMap((command) => firstProgram(command) ?? [])
    .filter((program) => program.includes('picket-drbd-'));
  const seen = await lookAtPaths(ports, programs);
  return [...seen].flatMap(([program, { is, elsewhere }]) => {
    const name = program.slice(program.lastIndexOf('/') + 1);
    const link = `ln -s /usr/lib/picket/bin/${name} ${program}`;
    if (is === 'missing')
      return [
        warning(
          `this host has no ${program}, which DRBD calls`,
          elsewhere === undefined ? link : `it is ${elsewhere}`,
        ),
      ];
    return is === 'file'
      ? [warning(`${program}, which DRBD calls, may not be executed`, `chmod +x ${program}`)]
      : [];
  });
}

/**
 * Asks LVM of this host for its settings, and where the disks beneath DRBD are. Looks at no disk. `isAlone`: whether the
 * host has no other DRBD resources than those. Never rejects.
 */
async function lvmHere(
  ports: AskPorts,
  used: readonly UsedDefinition[],
  isAlone: boolean,
): Promise<readonly Complaint[]> {
  const ofGuests = used.filter(({ use }) => use.guest);
  const volumes = ofGuests.flatMap(({ definition: { name, hosts }, use: { nodes, here } }) => {
    const own = hosts.find((host) => nodesMeant(host, nodes).some((node) => node.name === here));
    return (own?.volumes ?? []).map((volume) => ({ ...volume, resource: name }));
  });
  if (volumes.length === 0) return [];
  const paths = volumes.map(({ disk }) => (disk.startsWith('/') ? disk : '/'));
  const [told = '', linked = ''] = await Promise.all([
    askAsRoot(ports, 'lvmconfig', ['--type', 'full', ...LVM_SETTINGS]),
    ask(ports, 'readlink', ['-m', '--', ...paths]),
  ]);
  const settings = parseLvmSettings(told);
  if (settings === undefined) return [];
  const { devicesFile } = settings;
  // Without its file LVM goes by the filters, whatever the settings say.
  const listed =
    devicesFile === undefined
      ? undefined
      : await askAsRoot(ports, 'cat', ['--', `/etc/lvm/devices/${devicesFile}`]);
  const targets = linked.split('\n');
  const disks = volumes.map(({ minor, resource }, index) => ({
    minor,
    resource,
    beneath: [paths[index], targets[index]].flatMap((path) =>
      path?.startsWith('/dev/') === true ? path : [],
    ),
  }));
  return lvmComplaints(disks, settings, { listed, all: isAlone && ofGuests.length === used.length });
}

/**
 * Reads DRBD's configuration of this host through drbdadm, which needs no kernel module for that. Names of the resources
 * that drbdadm takes for this host's; undefined without an answer.
 */
async function listResources(ports: AskPorts): Promise<readonly string[] | undefined> {
  const told = await askAsRoot(ports, 'drbdadm', ['sh-resources']);
  return told?.split(/\s+/).filter((name) => name !== '');
}

export interface ReadDefinitions {
  /** All that the files define, also for other hosts; undefined where drbdadm does not tell. */
  readonly definitions: readonly DrbdDefinition[] | undefined;
  /** Why it does not; empty where it gave no answer at all. */
  readonly complaints: readonly Complaint[];
}

async function readDefinitions(ports: AskPorts): Promise<ReadDefinitions> {
  const told = await tellAsRoot(ports, 'drbdadm', ['dump-xml']);
  if (told === undefined) return { definitions: undefined, complaints: [] };
  const { code, stdout, stderr } = told;
  const definitions = code === 0 ? parseDefinitions(stdout) : undefined;
  return { definitions, complaints: definitions === undefined ? [whyUnread(code, stderr)] : [] };
}

function whyUnread(code: number, stderr: string): Complaint {
  if (code === 0)
    return error(
      'what drbdadm dump-xml prints on this host is not understood: DRBD is not checked',
      'see drbdadm dump',
    );
  if (code === 127) return error('this host has no drbdadm', 'apt-get install drbd-utils');
  // The words beside the place may quote a secret.
  const place = /^(\S+:\d+): /m.exec(stderr)?.[1];
  return error(
    `drbdadm refuses the configuration of this host${place === undefined ? '' : ` at ${place}`}, and brings no resource up`,
    'drbdadm dump tells why',
  );
}

/**
 * Compares all definitions of DRBD resources with what cluster.xml wants of them. `here`: resources that drbdadm takes
 * for this host's; undefined where it did not say.
 */
export function resourceComplaints(
  used: readonly UsedDefinition[],
  here: readonly string[] | undefined,
): readonly ResourceComplaint[] {
  const found = used.flatMap(({ definition, use }) =>
    [
      ...hostComplaints(definition, use, here?.includes(definition.name)),
      ...fencingComplaints(definition, use),
      ...dataComplaints(definition, use),
    ].map((complaint) => ({ resource: definition.name, complaint })),
  );
  return together(found);
}

/** Most settings are common to all resources: each is told once, at the first. */
function together(all: readonly ResourceComplaint[]): readonly ResourceComplaint[] {
  const alike = Map.groupBy(all, ({ complaint }) => JSON.stringify(complaint));
  return [...alike.values()].flatMap(([first, ...rest]) => {
    if (first === undefined || rest.length === 0) return first ?? [];
    const which = rest.length <= 3 ? rest.map(({ resource }) => resource).join(', ') : `${rest.length} more`;
    const message = `${first.complaint.message}; the same for ${which}`;
    return [{ ...first, complaint: { ...first.complaint, message } }];
  });
}
