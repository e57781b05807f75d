/**
 * The periodic check of what this host lacks in order to start each service. The number of programs that it starts does
 * not grow with the services. Unlike `picket check`, it omits every requirement that the service itself may provide.
 */

import { originOf } from '#src/agents/ocf.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { type Distribution, parseDistribution } from '#src/conditions/packages.ts';
import { guestsOf } from '#src/config/guests.ts';
import { mayRunOn } from '#src/config/may-run.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Commands } from '#src/host/ports.ts';
import { type Account, inspectAccounts, isAccount } from './accounts.ts';
import { type AskPorts, askDistribution } from './ask-host.ts';
import { broughtBy } from './collect-requirements.ts';
import type { Provided } from './guests/fit-check.ts';
import { inspectNetworks, type Network, networkOf } from './networks.ts';
import { inspectPaths, type Observation } from './paths.ts';
import type { HostItem } from './requirements.ts';
import { pathOf, volumeGroups } from './requirements-check.ts';
import { mountPointsOf, wantsOf } from './resource-requirements.ts';
import { needsOf, UNIT_NEEDS } from './unit-requirements.ts';
import { type UnitProperties, unitStates } from './unit-states.ts';

export interface ServiceRequirement {
  readonly service: string;
  readonly thing: HostItem | Network | Account;
  /** The path may be a link into storage that the service mounts. Such a link dangles where the service is not running. */
  readonly mayDangle?: boolean;
  /** For a unit: whether the cluster may provide something that the unit needs. */
  readonly isProvided?: (thing: HostItem) => boolean;
  /** The unit that has the requirement, if cluster.xml does not name it. */
  readonly requiredBy?: string;
}

export interface Unmet {
  readonly service: string;
  readonly cause: string;
  readonly fix: Advice;
}

export interface RequirementsResult {
  readonly unmet: readonly Unmet[];
  /** A program timed out, so further requirements may be unmet. */
  readonly timedOut: boolean;
}

const CHECKED: readonly HostItem['kind'][] = [
  'unit',
  'program',
  'agent',
  'file',
  'directory',
  'device',
  'interface',
  'group',
];
/** Programs and files in these places belong to the host, whatever the service mounts or creates. */
const SYSTEM_PATH = /^(?:[^/]|\/(?:usr|etc|s?bin|lib|lib64)\/)/;

const known = new WeakMap<ClusterConfig, readonly ServiceRequirement[]>();

/** The requirements of the services that may run on this host, which is `node`. */
export function requirementsOf(config: ClusterConfig, node: number): readonly ServiceRequirement[] {
  const requirements = known.get(config) ?? collect(config, node);
  known.set(config, requirements);
  return requirements;
}

function collect(config: ClusterConfig, node: number): readonly ServiceRequirement[] {
  const isBrought = broughtBy(config.services.flatMap(startOrder));
  const providedAfter = (isAfterProvider: boolean) => (thing: HostItem) =>
    isBrought(thing) || (isAfterProvider && !belongsToHost(thing));
  return config.services
    .filter((service) => mayRunOn(service, config, node))
    .flatMap((service) => {
      const before = resourcesBefore(service, config);
      const hasMounts = mountPointsOf([...before, ...startOrder(service)]).length > 0;
      let isAfterProvider = before.some(mayProvideAnything);
      let mayHaveRoute = before.some(mayAddRoute);
      return startOrder(service).flatMap((resource) => {
        const isProvided = providedAfter(isAfterProvider);
        const networks = mayHaveRoute ? [] : networkOf(resource);
        const things = wantsOf(resource)
          .map(({ thing }) => thing)
          .filter((thing) => CHECKED.includes(thing.kind) && !isProvided(thing));
        const mayDangle = hasMounts || isAfterProvider;
        isAfterProvider ||= mayProvideAnything(resource);
        mayHaveRoute ||= mayAddRoute(resource);
        return [...things, ...networks].map((thing) => ({
          service: service.id,
          thing,
          mayDangle,
          isProvided,
        }));
      });
    });
}

/** What the guest's service, and those that it depends on, set up before the guest starts. */
export function providedFor(config: ClusterConfig, guest: string): Provided {
  const kept = guestsOf(config).get(guest);
  const service = config.services.find(({ id }) => id === kept?.service);
  if (service === undefined) return 'anything';
  const own = startOrder(service);
  const others = resourcesBefore(service, config);
  const earlier = own.slice(
    0,
    own.findIndex(({ type, name }) => type === 'vm' && name === guest),
  );
  if ([...others, ...earlier].some(mayProvideAnything)) return 'anything';
  const hasDevices = others.some(({ type }) => ['lvm', 'clvm'].includes(type));
  return {
    volumes: kept?.volumes ?? [],
    directories: [...mountPointsOf([...others, ...own]), ...(hasDevices ? ['/dev'] : [])],
  };
}

/** The resources of the services that `service` depends on, directly or indirectly. */
function resourcesBefore(service: ServiceConfig, { services }: ClusterConfig): readonly ResourceConfig[] {
  const found = new Set([service]);
  for (const { depend } of found)
    for (const other of services) if (depend.includes(other.id)) found.add(other);
  return [...found].slice(1).flatMap(startOrder);
}

/** Whether Picket cannot determine which files, devices or interfaces the resource creates. */
function mayProvideAnything(resource: ResourceConfig): boolean {
  return (
    ['script', 'systemd', 'process', 'ocf'].includes(resource.type) && mountPointsOf([resource]).length === 0
  );
}

/** An address on an explicit interface adds the route to its own network. */
function mayAddRoute(resource: ResourceConfig): boolean {
  return mayProvideAnything(resource) || (resource.type === 'ip' && networkOf(resource).length === 0);
}

function belongsToHost(thing: HostItem): boolean {
  return 'path' in thing
    ? SYSTEM_PATH.test(thing.path)
    : thing.kind !== 'interface' && thing.kind !== 'group';
}

/** Never rejects. */
export async function checkRequirements(
  { commands }: AskPorts,
  configured: readonly ServiceRequirement[],
): Promise<RequirementsResult> {
  let timedOut = false;
  const run: Commands['run'] = async (command) => {
    const outcome = await commands.run(command);
    timedOut ||= outcome.kind === 'timed-out';
    return outcome;
  };
  const ports = { commands: { run } };
  const own = await statesOf(ports, configured, UNIT_NEEDS);
  const derived = configured.flatMap((one) => requirementsOfUnit(one, own));
  const requirements = [...configured, ...derived];
  const pathIn = (thing: ServiceRequirement['thing']) =>
    thing.kind === 'network' || isAccount(thing) ? undefined : pathOf(thing);
  const paths = requirements.flatMap(({ thing }) => pathIn(thing) ?? []);
  const roots = ROOTS.filter((root) => paths.some((path) => path.startsWith(`${root}/`)));
  const [seen, others, networkFault, groups, accountFault] = await Promise.all([
    inspectPaths(ports, [...paths, ...roots]),
    statesOf(ports, derived),
    inspectNetworks(
      ports,
      requirements.flatMap(({ thing }) => (thing.kind === 'network' ? [thing] : [])),
    ),
    requirements.some(({ thing }) => thing.kind === 'group') ? volumeGroups(ports) : undefined,
    inspectAccounts(ports, derived.map(({ thing }) => thing).filter(isAccount)),
  ]);
  const lacksAgent = requirements.some(
    ({ thing }) => thing.kind === 'agent' && seen.get(pathOf(thing) ?? '')?.is === 'missing',
  );
  const distribution = lacksAgent ? await askDistribution(ports) : parseDistribution();
  const absentRoots = roots.filter((root) => seen.get(root)?.is !== 'directory');
  const unmet = requirements.flatMap(({ service, thing, mayDangle, requiredBy }) => {
    const path = pathIn(thing) ?? '';
    if (mayDangle === true && seen.get(path)?.dangles === true) return [];
    if (absentRoots.some((root) => path.startsWith(`${root}/`))) return [];
    const found =
      thing.kind === 'network'
        ? networkFault(thing)
        : thing.kind === 'unit'
          ? unitFault(thing.name, own?.get(thing.name) ?? others?.get(thing.name))
          : thing.kind === 'group'
            ? groupFault(thing.name, groups)
            : isAccount(thing)
              ? accountFault(thing)
              : pathFault(thing, path, seen.get(path), distribution);
    if (found === undefined) return [];
    const cause = requiredBy === undefined ? found.cause : `${found.cause} (required by ${requiredBy})`;
    return [{ service, cause, fix: found.fix }];
  });
  return { unmet, timedOut };
}

async function statesOf(
  ports: AskPorts,
  requirements: readonly ServiceRequirement[],
  more?: readonly string[],
) {
  const units = new Set(requirements.flatMap(({ thing }) => (thing.kind === 'unit' ? [thing.name] : [])));
  return units.size === 0 ? undefined : unitStates(ports, [...units], more);
}

/** A unit file often remains when its program is gone, for example if it was copied to the host manually. */
function requirementsOfUnit(
  { service, thing: unit, mayDangle, isProvided }: ServiceRequirement,
  states: ReadonlyMap<string, UnitProperties> | undefined,
): readonly ServiceRequirement[] {
  if (unit.kind !== 'unit') return [];
  const { things, accounts, mayProvide } = needsOf(states?.get(unit.name));
  const ofHost = things.filter(
    (thing) => isProvided?.(thing) !== true && (!mayProvide || belongsToHost(thing)),
  );
  return [...ofHost, ...accounts].map((thing) => ({
    service,
    thing,
    mayDangle: mayDangle === true || mayProvide,
    requiredBy: unit.name,
  }));
}

/** Without these directories, as in a container without udev, a missing entry proves nothing. */
const ROOTS = ['/sys/class/net', '/dev/disk'];

type Fault = Omit<Unmet, 'service'>;

function unitFault(name: string, { LoadState }: UnitProperties = {}): Fault | undefined {
  const systemctl = (...args: readonly string[]) => ({ command: ['systemctl', ...args] });
  switch (LoadState) {
    case 'not-found':
      return {
        cause: `unit ${name} does not exist`,
        fix: advise`install the unit on this host, then run there: ${systemctl('daemon-reload')}`,
      };
    case 'masked':
      return { cause: `unit ${name} is masked`, fix: advise`run on this host: ${systemctl('unmask', name)}` };
    case 'bad-setting':
    case 'error':
      return {
        cause: `systemd cannot load unit ${name}`,
        fix: advise`correct the unit file on this host; to see the error, run there: ${systemctl('status', name)}`,
      };
    default:
      return undefined;
  }
}

function groupFault(
  name: string,
  groups: readonly { readonly name: string }[] | undefined,
): Fault | undefined {
  if (groups === undefined || groups.some((group) => group.name === name)) return undefined;
  return {
    cause: `volume group ${name} does not exist`,
    fix: advise`attach its disks to this host, and add them with lvmdevices --adddev if LVM uses a devices file; to list the disks that LVM uses, run there: ${{ command: ['pvs'] }}`,
  };
}

function pathFault(
  thing: HostItem,
  path: string,
  observation: Observation | undefined,
  distribution: Distribution,
): Fault | undefined {
  const isProgram = thing.kind === 'program' || thing.kind === 'agent';
  if (isProgram && observation?.is === 'file')
    return {
      cause: `${path} is not executable`,
      fix: advise`run on this host: ${{ command: ['chmod', '+x', path] }}`,
    };
  if (observation?.is !== 'missing') return undefined;
  switch (thing.kind) {
    case 'interface':
      return {
        cause: `network interface ${thing.name} does not exist`,
        fix: advise`create the interface on this host, as on the other nodes`,
      };
    case 'agent':
      return {
        cause: `OCF agent ${thing.name} is not installed`,
        fix: advise`on this host, ${originOf(thing.name.replace(/:.*/, ''), path, distribution)}`,
      };
    case 'device':
      return {
        cause: `device ${path} does not exist`,
        fix: advise`attach the device to this host; to list its disks, run there: ${{ command: ['lsblk'] }}`,
      };
    default:
      return {
        cause: `${thing.kind} ${path} does not exist`,
        fix: advise`${thing.kind === 'directory' ? 'create' : 'install'} it on this host, as on the other nodes`,
      };
  }
}
