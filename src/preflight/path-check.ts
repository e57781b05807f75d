/** Checks the requirements that a path proves, such as programs, devices and network interfaces. */

import { originOf } from '#src/agents/ocf.ts';
import { advise } from '#src/conditions/advise.ts';
import { type Distribution, parseDistribution } from '#src/conditions/packages.ts';
import { INSTALL_SENDMAIL, SENDMAIL } from '#src/config/alert-targets.ts';
import type { AskPorts } from './ask-host.ts';
import { askDistribution } from './ask-outcome.ts';
import { missingMounts } from './mounts.ts';
import { createGuess, inspectPaths, listDirectories, type Observation } from './paths.ts';
import type { Complaint, RequirementOf, UnmetRequirement } from './requirements.ts';

type PathRequirement = RequirementOf<
  'program' | 'file' | 'device' | 'directory' | 'mountpoint' | 'interface' | 'bridge' | 'guest' | 'agent'
>;

const INTERFACES = '/sys/class/net';
const GUESTS = '/etc/libvirt/qemu';
/** Without these directories, as in a container without udev, a missing entry proves nothing. */
const ROOTS = [INTERFACES, GUESTS, '/dev/disk'];
const NO_WATCHDOG =
  'create /dev/watchdog with modprobe and the driver of the chipset (iTCO_wdt, sp5100_tco or wdat_wdt), and list the module in /etc/modules-load.d';

export async function pathFindings(
  ports: AskPorts,
  all: readonly PathRequirement[],
  suggests: boolean,
): Promise<readonly UnmetRequirement[]> {
  const rootsOf = (path: string): readonly string[] => ROOTS.filter((root) => path.startsWith(`${root}/`));
  const paths = all.map(pathOf);
  const seen = await inspectPaths(ports, [...paths, ...paths.flatMap(rootsOf)]);
  const lacking = new Set(
    all.filter((one) => {
      const { is, dangles } = seen.get(pathOf(one)) ?? {};
      const isConclusive = rootsOf(pathOf(one)).every((root) => seen.get(root)?.is === 'directory');
      return is === 'missing' && isConclusive && !(dangles && one.mayDangle);
    }),
  );
  const directories = await listDirectories(ports, suggests ? [...lacking].map(pathOf).map(directoryOf) : []);
  const lacksAgent = [...lacking].some(({ kind }) => kind === 'agent');
  const distribution = lacksAgent ? await askDistribution(ports) : parseDistribution();
  const required = [...lacking].filter(({ kind }) => kind !== 'mountpoint' && kind !== 'guest');
  const mounts = await missingMounts(ports, required.map(pathOf));
  const guess = createGuess();
  // Another managed guest is not a likely correction of a guest's name.
  const managed = new Set(all.flatMap((one) => (one.kind === 'guest' ? [`${one.name}.xml`] : [])));
  return all.flatMap((wanted): readonly UnmetRequirement[] => {
    const path = pathOf(wanted);
    const { is = 'unclear', elsewhere } = seen.get(path) ?? {};
    if (!lacking.has(wanted)) return unusable(wanted, path, is).map((one) => ({ wanted, ...one }));
    const mount = mounts.get(path);
    if (mount !== undefined) return [{ wanted, message: mount.message, fix: mount.fix }];
    const names = (directories.get(directoryOf(path)) ?? []).filter((name) => !managed.has(name));
    const near = guess(path.slice(path.lastIndexOf('/') + 1), names);
    return missing(wanted, path, { names, near, elsewhere, distribution }).map((one) => ({ wanted, ...one }));
  });
}

function pathOf(wanted: PathRequirement): string {
  if ('path' in wanted) return wanted.path;
  if (wanted.kind === 'agent') return `/usr/lib/ocf/resource.d/${wanted.name.replace(':', '/')}`;
  return wanted.kind === 'guest' ? `${GUESTS}/${wanted.name}.xml` : `${INTERFACES}/${wanted.name}`;
}

function unusable({ kind }: PathRequirement, path: string, is: Observation['is']): readonly Complaint[] {
  if (is === 'missing' || is === 'unclear') return [];
  if (kind === 'mountpoint' || kind === 'directory')
    return is === 'directory' ? [] : [{ message: `${path} is not a directory` }];
  if ((kind !== 'program' && kind !== 'agent') || is === 'program') return [];
  if (is === 'directory') return [{ message: `${path} is a directory, not a program` }];
  const { text: hint, steps } = advise`${{ command: ['chmod', '+x', path] }}`;
  return [{ message: `${path} is not executable`, hint, steps }];
}

interface HintFacts extends Record<'near' | 'elsewhere', string | undefined> {
  /** The entries of the directory. `near` is the one that resembles the missing name. */
  readonly names: readonly string[];
  readonly distribution: Distribution;
}

function missing(
  wanted: PathRequirement,
  path: string,
  { names, near, elsewhere, distribution }: HintFacts,
): readonly Complaint[] {
  const nearPath = near && `${path.startsWith('/') ? `${directoryOf(path)}/` : ''}${near}`;
  const meant = (name: string | undefined): string | undefined => name && `did you mean "${name}"?`;
  const message = `${wanted.kind} ${path} does not exist`;
  switch (wanted.kind) {
    case 'interface':
      return [
        {
          message: `network interface ${wanted.name} does not exist`,
          hint: 'create the interface on this host, as on the other nodes',
          suggestion:
            meant(near) ?? `this host has ${names.filter((name) => name !== 'lo').join(', ') || 'only lo'}`,
        },
      ];
    case 'bridge':
      return [
        {
          message: `bridge ${wanted.name} does not exist`,
          hint: 'correct the name',
          suggestion: meant(near),
        },
      ];
    case 'guest': {
      // The guest's definition may come from another node, so only a likely typo is reported.
      const suggestion = meant(near?.replace(/\.xml$/, ''));
      return suggestion ? [{ message: `this host has no libvirt guest "${wanted.name}"`, suggestion }] : [];
    }
    case 'agent': {
      const hint = `on this host, ${originOf(wanted.name.replace(/:.*/, ''), path, distribution)}`;
      return [{ message: `OCF agent ${wanted.name} is not installed`, hint, suggestion: meant(near) }];
    }
    case 'mountpoint':
      return []; // The agent creates it.
    case 'device': {
      const attach = advise`attach the device to this host; to list its disks, run there: ${{ command: ['lsblk'] }}`;
      return [
        {
          message,
          fix: wanted.service === undefined ? advise`${NO_WATCHDOG}` : attach,
          suggestion: meant(nearPath),
        },
      ];
    }
    default: {
      if (path === SENDMAIL) return [{ message, hint: INSTALL_SENDMAIL }];
      const suggestion = meant((wanted.kind === 'program' ? elsewhere : undefined) ?? nearPath);
      return [{ message, hint: remedy(wanted, path), suggestion }];
    }
  }
}

function remedy({ kind, service, place }: PathRequirement, path: string): string {
  const provide = kind === 'directory' ? 'create it' : 'install it';
  const [, script] = /^\/etc\/(?:rc\.d\/)?init\.d\/([\w@.-]+)$/.exec(path) ?? [];
  if (script !== undefined)
    return `most programs now run under systemd; use <systemd name="${script}"/> instead of this script and of any <script ref="${script}"/>`;
  if (service === undefined)
    return `${provide} on ${/\/(?:notify|alert)/.test(place.path) ? 'every node' : 'this host'}, or correct the path`;
  return `${provide} on this host, or keep ${service} off the host with a restricted failoverdomain`;
}

/** A bare name is looked up in PATH, where most programs are in /usr/bin. */
function directoryOf(path: string): string {
  if (!path.startsWith('/')) return '/usr/bin';
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}
