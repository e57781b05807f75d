/** Finds the wanted things that this host lacks, each with the way out. */
import { parseInterfaces } from '#src/agents/interfaces.ts';
import { originOf } from '#src/agents/ocf.ts';
import { suggestion } from '#src/config/suggest.ts';
import { isXen, XEN_CAPABILITIES } from '#src/libvirt/host-uri.ts';
import { ANSWER_WITHIN, type AskPorts, ask, askAsRoot } from './ask-host.ts';
import { drbdFindings } from './drbd/drbd-here.ts';
import { lockFindings, readGroups } from './lockspaces/group-check.ts';
import { lockspaceFindings } from './lockspaces/lockspaces-here.ts';
import { createGuess, listFolders, lookAtPaths, type Sight } from './paths-here.ts';
import { unitFindings } from './units-here.ts';
import type { Finding, Wanted } from './wanted.ts';

const INTERFACES = '/sys/class/net';
const GUESTS = '/etc/libvirt/qemu';
const OCF_AGENTS = '/usr/lib/ocf/resource.d';
const NO_WATCHDOG =
  'modprobe ipmi_watchdog makes /dev/watchdog on a host with a BMC, modprobe softdog on one without any; name it in /etc/modules-load.d, too';

/** Looks for all of them at once; what does not answer in time has no finding, except for storage. Never rejects. */
export async function lookForThings(ports: AskPorts, wanted: readonly Wanted[]): Promise<readonly Finding[]> {
  const found = await Promise.all([
    pathFindings(ports, wanted),
    unitFindings(ports, wanted),
    missingAddresses(ports, wanted),
    groupFindings(ports, wanted),
    orUnchecked(ports, wanted, 'drbd', drbdFindings),
    orUnchecked(ports, wanted, 'lockspace', lockspaceFindings),
    idleOnXen(ports, wanted),
  ]);
  return [...Map.groupBy(found.flat(), keyOf).values()].flatMap(([first]) => first ?? []);
}

/** The findings about storage, and a warning where a program gave no answer: "no problems" would be taken for a promise. */
async function orUnchecked(
  { commands }: AskPorts,
  all: readonly Wanted[],
  kind: 'drbd' | 'lockspace',
  find: (ports: AskPorts, all: readonly Wanted[]) => Promise<readonly Finding[]>,
): Promise<readonly Finding[]> {
  let isLate = false;
  const run: typeof commands.run = async (...call) => {
    const outcome = await commands.run(...call);
    isLate ||= outcome.kind === 'timed-out';
    return outcome;
  };
  const found = await find({ commands: { run } }, all);
  const wanted = all.find((one) => one.kind === kind);
  if (!isLate || wanted === undefined) return found;
  const message = `not checked in full: a program of this host gave no answer within ${ANSWER_WITHIN / 1_000} s`;
  return [...found, { wanted, message, hint: 'check again when the host and its disks are less busy' }];
}

/**
 * Findings with the same key are reported once, at the first place that needs the thing. For OCF agents, and things
 * that the cluster itself needs, that is once in the file.
 */
function keyOf({ wanted, message }: Finding): string {
  const isCommon = wanted.kind === 'agent' || wanted.service === undefined;
  return isCommon ? message : `${message} ${JSON.stringify(wanted.place)}`;
}

async function pathFindings(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.flatMap((one) => {
    const path = pathOf(one);
    return path === undefined ? [] : [{ one, path }];
  });
  const seen = await lookAtPaths(ports, [...wanted.map(({ path }) => path), INTERFACES, GUESTS, '/dev/disk']);
  const lacking = wanted.filter(({ path }) => seen.get(path)?.is === 'missing');
  const folders = await listFolders(
    ports,
    lacking.map(({ path }) => folderOf(path)),
  );
  const guess = createGuess();
  return wanted.flatMap(({ one, path }) => {
    const sight = seen.get(path);
    if (sight === undefined || sight.is === 'unclear') return [];
    if (sight.is !== 'missing') return unfit(one, path, sight);
    // Without the folder itself nobody can tell: a container may lack udev, for one.
    const root = [INTERFACES, GUESTS, '/dev/disk'].find((folder) => path.startsWith(`${folder}/`));
    if (root !== undefined && seen.get(root)?.is !== 'folder') return [];
    const names = folders.get(folderOf(path)) ?? [];
    return missing(one, path, sight, { names, near: guess(path.slice(path.lastIndexOf('/') + 1), names) });
  });
}

/** The path that exists where a host has the thing; undefined where no path shows it. */
function pathOf(wanted: Wanted): string | undefined {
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
      return undefined;
    default:
      return wanted.path;
  }
}

async function missingAddresses(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.flatMap((one) => (one.kind === 'address' ? [{ one, ip: one.ip }] : []));
  const told = wanted.length === 0 ? '' : await ask(ports, 'ip', ['-json', 'address', 'show']);
  const here = parseInterfaces(told ?? '').flatMap(({ addresses }) => addresses.map(({ ip }) => ip));
  if (here.length === 0) return [];
  const others = here.filter((ip) => !/^(?:127\.|::1$|fe80:)/.test(ip));
  return wanted
    .filter(({ ip }) => !here.includes(ip))
    .map(({ one, ip }) => ({
      wanted: one,
      message: `this host does not have the address ${ip}`,
      hint:
        others.length === 0 ? 'it has none but its own loopback' : `it has ${others.slice(0, 8).join(', ')}`,
    }));
}

async function idleOnXen(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.flatMap((one) => (one.kind === 'not-xen' ? [one] : []));
  const capabilities = wanted.length === 0 ? '' : await ask(ports, 'cat', [XEN_CAPABILITIES]);
  if (!isXen(capabilities ?? '')) return [];
  return wanted.map((one) => ({
    wanted: one,
    message: `${one.attribute} has no effect on this Xen host: ${one.why}`,
    hint: 'leave it out',
  }));
}

/** Reports a path that exists, but is of no use. */
function unfit(wanted: Wanted, path: string, { is }: Sight): readonly Finding[] {
  const isProgram = wanted.kind === 'program' || wanted.kind === 'agent';
  if (isProgram && is === 'folder') return [{ wanted, message: `${path} is a folder, no program` }];
  if (isProgram && is !== 'program')
    return [{ wanted, message: `${path} may not be executed`, hint: `chmod +x ${path}` }];
  if ((wanted.kind === 'mountpoint' || wanted.kind === 'folder') && is !== 'folder')
    return [{ wanted, message: `${path} is no folder` }];
  return [];
}

function missing(
  wanted: Wanted,
  path: string,
  { elsewhere }: Sight,
  { names, near }: { readonly names: readonly string[]; readonly near: string | undefined },
): readonly Finding[] {
  const guess = near && `did you mean "${path.startsWith('/') ? `${folderOf(path)}/` : ''}${near}"?`;
  const lacks = (what: string, hint: string | undefined): readonly Finding[] => [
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
        : lacks(`guest "${wanted.name}" in its libvirt`, `did you mean "${near.replace(/\.xml$/, '')}"?`);
    case 'agent': {
      const provider = wanted.name.replace(/:.*/, '');
      const hint = near === undefined ? originOf(provider, path) : `did you mean "${near}"?`;
      return lacks(`OCF agent ${wanted.name}`, hint);
    }
    case 'mountpoint':
      return []; // it is made
    case 'device':
      return lacks(
        `device ${path}`,
        guess ?? (wanted.service === undefined ? NO_WATCHDOG : 'lsblk shows the disks that it has'),
      );
    case 'program':
      return lacks(
        `program ${path}`,
        elsewhere === undefined ? (guess ?? wayOut(wanted, path)) : `did you mean "${elsewhere}"?`,
      );
    default:
      return lacks(`${wanted.kind} ${path}`, guess ?? wayOut(wanted, path));
  }
}

function wayOut({ service, place }: Wanted, path: string): string {
  const [, script] = /^\/etc\/(?:rc\.d\/)?init\.d\/([\w@.-]+)$/.exec(path) ?? [];
  if (script !== undefined)
    return `systemd starts most programs of today: <systemd name="${script}"/>, also in place of a script ref="${script}"`;
  if (service === undefined)
    return `${place.path.includes('/notify') ? 'every node needs it: put' : 'put'} it there, or correct the path`;
  return `put it there, or keep ${service} off this host by a restricted failoverdomain`;
}

/** Names are looked up in PATH, and most of its programs are in one folder. */
function folderOf(path: string): string {
  if (!path.startsWith('/')) return '/usr/bin';
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}

/** Without --nolocking it would wait for locks of shared groups. */
const LOOK = ['--nolocking', '--readonly', '--foreign', '--shared', '--noheadings'];

/**
 * Whether LVM of this host knows the wanted volume groups, active or not, and whether they have the locks that they need.
 * Foreign and shared groups count as present: this host may activate them. Never rejects.
 */
async function groupFindings(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.flatMap((one) => (one.kind === 'group' ? [{ one, name: one.name }] : []));
  const args = [...LOOK, '-o', 'vg_name,vg_lock_type,vg_lock_args'];
  const told = wanted.length === 0 ? undefined : await askAsRoot(ports, 'vgs', args);
  if (told === undefined) return [];
  const here = readGroups(told);
  const known = here.map(({ name }) => name);
  const missing = wanted
    .filter(({ name }) => !known.includes(name))
    .map(({ one, name }) => ({
      wanted: one,
      message: `this host sees no volume group "${name}"`,
      hint: suggestion(name, known) ?? 'vgs does not show it',
    }));
  const locked = all.flatMap((one) => {
    const group = one.kind === 'lockspace' ? here.find(({ name }) => name === one.locks.group) : undefined;
    return one.kind !== 'lockspace' || group === undefined ? [] : lockFindings(one, group, one.locks.cluster);
  });
  return [...missing, ...locked];
}
