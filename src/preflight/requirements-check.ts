/** Finds the requirements that this host does not meet, and suggests a remedy for each. */

import { parseInterfaces } from '#src/agents/interfaces.ts';
import { originOf } from '#src/agents/ocf.ts';
import { type Distribution, parseDistribution } from '#src/conditions/packages.ts';
import { suggestion } from '#src/config/suggest.ts';
import { ANSWER_WITHIN, type AskPorts, ask, askAsRoot, askDistribution } from './ask-host.ts';
import { readLvmSettings } from './drbd/lvm-settings.ts';
import { drbdFindings } from './drbd/resource-check.ts';
import { lockFindings, readGroups } from './lockspaces/group-check.ts';
import { lockspaceFindings } from './lockspaces/lockspace-check.ts';
import { createGuess, inspectPaths, listDirectories, type Observation } from './paths.ts';
import type { HostItem, Requirement, UnmetRequirement } from './requirements.ts';
import { unitFindings } from './units.ts';
import { xenFindings } from './xen.ts';

const INTERFACES = '/sys/class/net';
const GUESTS = '/etc/libvirt/qemu';
const OCF_AGENTS = '/usr/lib/ocf/resource.d';
const NO_WATCHDOG =
  'create /dev/watchdog with modprobe ipmi_watchdog on a host with a BMC and without the fence method "self", or else modprobe softdog, and list the module in /etc/modules-load.d';

/** Runs all checks concurrently. A check that times out reports nothing, except for storage. Never rejects. */
export async function checkHostRequirements(
  ports: AskPorts,
  wanted: readonly Requirement[],
): Promise<readonly UnmetRequirement[]> {
  const found = await Promise.all([
    pathFindings(ports, wanted),
    unitFindings(ports, wanted),
    missingAddresses(ports, wanted),
    groupFindings(ports, wanted),
    orUnchecked(ports, wanted, 'drbd', drbdFindings),
    orUnchecked(ports, wanted, 'lockspace', lockspaceFindings),
    xenFindings(ports, wanted),
  ]);
  return [...Map.groupBy(found.flat(), keyOf).values()].flatMap(([first]) => first ?? []);
}

/** Adds a warning if a storage check timed out, because an empty result would be taken as proof that all is well. */
async function orUnchecked(
  { commands }: AskPorts,
  all: readonly Requirement[],
  kind: 'drbd' | 'lockspace',
  find: (ports: AskPorts, all: readonly Requirement[]) => Promise<readonly UnmetRequirement[]>,
): Promise<readonly UnmetRequirement[]> {
  let isLate = false;
  const run: typeof commands.run = async (...call) => {
    const outcome = await commands.run(...call);
    isLate ||= outcome.kind === 'timed-out';
    return outcome;
  };
  const found = await find({ commands: { run } }, all);
  const wanted = all.find((one) => one.kind === kind);
  if (!isLate || wanted === undefined) return found;
  const message = `the check is incomplete because a program on this host timed out after ${ANSWER_WITHIN / 1_000} s`;
  return [...found, { wanted, message, hint: 'check again when the host and its disks are less busy' }];
}

/**
 * Findings with the same key are reported once, at the first position that has the requirement. OCF agents and the
 * cluster's own requirements are reported once per file.
 */
function keyOf({ wanted, message }: UnmetRequirement): string {
  const isCommon = wanted.kind === 'agent' || wanted.service === undefined;
  return isCommon ? message : `${message} ${JSON.stringify(wanted.place)}`;
}

async function pathFindings(
  ports: AskPorts,
  all: readonly Requirement[],
): Promise<readonly UnmetRequirement[]> {
  const wanted = all.flatMap((one) => {
    const path = pathOf(one);
    return path === undefined ? [] : [{ one, path }];
  });
  const seen = await inspectPaths(ports, [
    ...wanted.map(({ path }) => path),
    INTERFACES,
    GUESTS,
    '/dev/disk',
  ]);
  const lacking = wanted.filter(({ path }) => seen.get(path)?.is === 'missing');
  const directories = await listDirectories(
    ports,
    lacking.map(({ path }) => directoryOf(path)),
  );
  const lacksAgent = lacking.some(({ one }) => one.kind === 'agent');
  const distribution = lacksAgent ? await askDistribution(ports) : parseDistribution();
  const guess = createGuess();
  const managed = new Set(all.flatMap((one) => (one.kind === 'guest' ? [`${one.name}.xml`] : [])));
  return wanted.flatMap(({ one, path }) => {
    const info = seen.get(path);
    if (info === undefined || info.is === 'unclear') return [];
    if (info.is !== 'missing') return unfit(one, path, info);
    // The result is inconclusive if the parent directory is missing, for example in a container without udev.
    const root = [INTERFACES, GUESTS, '/dev/disk'].find((directory) => path.startsWith(`${directory}/`));
    if (root !== undefined && seen.get(root)?.is !== 'directory') return [];
    // Another managed guest is not a likely correction of a guest's name.
    const names = (directories.get(directoryOf(path)) ?? []).filter(
      (name) => one.kind !== 'guest' || !managed.has(name),
    );
    const near = guess(path.slice(path.lastIndexOf('/') + 1), names);
    return missing(one, path, info, { names, near, distribution });
  });
}

/** Returns the path whose existence proves that the requirement is met, if there is one. */
export function pathOf(wanted: HostItem): string | undefined {
  switch (wanted.kind) {
    case 'interface':
      return `${INTERFACES}/${wanted.name}`;
    case 'guest':
      return `${GUESTS}/${wanted.name}.xml`;
    case 'agent':
      return `${OCF_AGENTS}/${wanted.name.replace(':', '/')}`;
    case 'address':
    case 'unit':
    case 'group':
    case 'drbd':
    case 'lockspace':
    case 'not-xen':
    case 'xen-file':
      return undefined;
    default:
      return wanted.path;
  }
}

async function missingAddresses(
  ports: AskPorts,
  all: readonly Requirement[],
): Promise<readonly UnmetRequirement[]> {
  const wanted = all.flatMap((one) => (one.kind === 'address' ? [{ one, ip: one.ip }] : []));
  const output = wanted.length === 0 ? '' : await ask(ports, 'ip', ['-json', 'address', 'show']);
  const here = parseInterfaces(output ?? '').flatMap(({ addresses }) => addresses.map(({ ip }) => ip));
  if (here.length === 0) return [];
  const others = here.filter((ip) => !/^(?:127\.|::1$|fe80:)/.test(ip));
  return wanted
    .filter(({ ip }) => !here.includes(ip))
    .map(({ one, ip }) => ({
      wanted: one,
      message: `this host does not have the address ${ip}`,
      hint:
        others.length === 0 ? 'it has only loopback addresses' : `it has ${others.slice(0, 8).join(', ')}`,
    }));
}

/** Reports a path that exists but is unusable. */
function unfit(wanted: Requirement, path: string, { is }: Observation): readonly UnmetRequirement[] {
  const isProgram = wanted.kind === 'program' || wanted.kind === 'agent';
  if (isProgram && is === 'directory') return [{ wanted, message: `${path} is a directory, not a program` }];
  if (isProgram && is !== 'program')
    return [{ wanted, message: `${path} is not executable`, hint: `chmod +x ${path}` }];
  if ((wanted.kind === 'mountpoint' || wanted.kind === 'directory') && is !== 'directory')
    return [{ wanted, message: `${path} is not a directory` }];
  return [];
}

interface HintFacts {
  /** The entries of the directory, and the one that resembles the missing name. */
  readonly names: readonly string[];
  readonly near: string | undefined;
  readonly distribution: Distribution;
}

function missing(
  wanted: Requirement,
  path: string,
  { elsewhere }: Observation,
  { names, near, distribution }: HintFacts,
): readonly UnmetRequirement[] {
  const guess = near && `did you mean "${path.startsWith('/') ? `${directoryOf(path)}/` : ''}${near}"?`;
  const lacks = (what: string, hint: string | undefined): readonly UnmetRequirement[] => [
    { wanted, message: `this host has no ${what}`, hint },
  ];
  switch (wanted.kind) {
    case 'interface': {
      const known = names.filter((name) => name !== 'lo').join(', ');
      return lacks(
        `network interface ${wanted.name}`,
        near === undefined ? `it has ${known || 'only lo'}` : `did you mean "${near}"?`,
      );
    }
    case 'guest':
      // The guest's definition may come from another node.
      return near === undefined
        ? []
        : lacks(`libvirt guest "${wanted.name}"`, `did you mean "${near.replace(/\.xml$/, '')}"?`);
    case 'agent': {
      const provider = wanted.name.replace(/:.*/, '');
      const hint = near === undefined ? originOf(provider, path, distribution) : `did you mean "${near}"?`;
      return lacks(`OCF agent ${wanted.name}`, hint);
    }
    case 'mountpoint':
      return []; // The agent creates it.
    case 'device':
      return lacks(
        `device ${path}`,
        guess ?? (wanted.service === undefined ? NO_WATCHDOG : 'list the available disks with lsblk'),
      );
    case 'program':
      return lacks(
        `program ${path}`,
        elsewhere === undefined ? (guess ?? remedy(wanted, path)) : `did you mean "${elsewhere}"?`,
      );
    default:
      return lacks(`${wanted.kind} ${path}`, guess ?? remedy(wanted, path));
  }
}

function remedy({ kind, service, place }: Requirement, path: string): string {
  const provide = kind === 'directory' ? 'create it' : 'install it';
  const [, script] = /^\/etc\/(?:rc\.d\/)?init\.d\/([\w@.-]+)$/.exec(path) ?? [];
  if (script !== undefined)
    return `most programs now run under systemd; use <systemd name="${script}"/> instead of this script and of any <script ref="${script}"/>`;
  if (service === undefined)
    return `${provide} on ${place.path.includes('/notify') ? 'every node' : 'this host'}, or correct the path`;
  return `${provide} on this host, or keep ${service} off the host with a restricted failoverdomain`;
}

/** A bare name is looked up in PATH, where most programs are in /usr/bin. */
function directoryOf(path: string): string {
  if (!path.startsWith('/')) return '/usr/bin';
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}

/** Without --nolocking, vgs would wait for the locks of shared volume groups. */
const VGS_OPTIONS = ['--nolocking', '--readonly', '--foreign', '--shared', '--noheadings'];

/** Returns undefined if vgs fails or times out. */
export async function volumeGroups(ports: AskPorts): Promise<ReturnType<typeof readGroups> | undefined> {
  const output = await askAsRoot(ports, 'vgs', [...VGS_OPTIONS, '-o', 'vg_name,vg_lock_type,vg_lock_args']);
  return output === undefined ? undefined : readGroups(output);
}

/**
 * Checks that the required volume groups exist on this host, active or not, and use the right lock type. Foreign and
 * shared groups are treated as present, because this host may activate them. Never rejects.
 */
async function groupFindings(
  ports: AskPorts,
  all: readonly Requirement[],
): Promise<readonly UnmetRequirement[]> {
  const wanted = all.flatMap((one) => (one.kind === 'group' ? [{ one, name: one.name }] : []));
  const here = wanted.length === 0 ? undefined : await volumeGroups(ports);
  if (here === undefined) return [];
  const known = here.map(({ name }) => name);
  const absent = wanted.filter(({ name }) => !known.includes(name));
  const lvm = absent.length === 0 ? undefined : await readLvmSettings(ports);
  const otherwise =
    lvm?.listed === undefined
      ? 'vgs does not list it'
      : 'LVM uses only the disks in its devices file; run lvmdevices --adddev DEVICE for each disk of the group';
  const missing = absent.map(({ one, name }) => ({
    wanted: one,
    message: `volume group "${name}" was not found on this host`,
    hint: suggestion(name, known) ?? otherwise,
  }));
  const locked = all.flatMap((one) => {
    const group = one.kind === 'lockspace' ? here.find(({ name }) => name === one.locks.group) : undefined;
    return one.kind !== 'lockspace' || group === undefined ? [] : lockFindings(one, group, one.locks.cluster);
  });
  return [...missing, ...locked];
}
