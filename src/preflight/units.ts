/** Checks that the required systemd units exist on this host, are not enabled, and can be monitored. */
import { mayBeUmbrella, umbrellaMembers, umbrellaProblem, umbrellaQuery } from '#src/agents/umbrella-unit.ts';
import { advise } from '#src/conditions/advise.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { systemctl } from './other-units.ts';
import { createGuess, listDirectories } from './paths.ts';
import type { Complaint, RequirementOf, UnmetRequirement } from './requirements.ts';
import { statesOf } from './unit-requirements.ts';
import type { UnitProperties } from './unit-states.ts';

type Units = readonly RequirementOf<'unit'>[];

const UNIT_DIRECTORIES = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];

export async function unitFindings(
  ports: AskPorts,
  all: Units,
  suggests: boolean,
): Promise<readonly UnmetRequirement[]> {
  // The evaluator has already queried the units in cluster.xml, so only their dependencies need another process.
  const groups = [...Map.groupBy(all, ({ requiredBy }) => requiredBy === undefined).values()];
  const known = await Promise.all(groups.map((units) => statesOf(ports, units)));
  const states = new Map(known.flatMap((one) => [...(one ?? [])]));
  const isMissing = (name: string): boolean => states.get(name)?.['LoadState'] === 'not-found';
  const names = suggests && all.some(({ name }) => isMissing(name)) ? await knownUnits(ports) : [];
  const guess = createGuess();
  return all.flatMap((wanted) => {
    const fault = loadFault(wanted.name, states.get(wanted.name));
    const near = isMissing(wanted.name) ? guess(wanted.name, names) : undefined;
    return fault === undefined ? [] : { wanted, ...fault, suggestion: near && `did you mean "${near}"?` };
  });
}

function loadFault(name: string, { LoadState }: UnitProperties = {}): Complaint | undefined {
  if (LoadState === 'not-found')
    return {
      message: `unit ${name} does not exist`,
      fix: advise`install the unit on this host, then run there: ${{ command: ['systemctl', 'daemon-reload'] }}`,
    };
  if (LoadState === 'masked') return { message: `unit ${name} is masked`, ...systemctl(['unmask', name]) };
  if (LoadState !== 'bad-setting' && LoadState !== 'error') return undefined;
  return {
    message: `systemd cannot load unit ${name}`,
    fix: advise`correct the unit file on this host; to see the error, run there: ${{ command: ['systemctl', 'status', name] }}`,
  };
}

/** Finds the units in cluster.xml that are enabled or cannot be monitored. */
export async function unitSetupFindings(ports: AskPorts, all: Units): Promise<readonly UnmetRequirement[]> {
  const managed = all.filter(({ requiredBy }) => requiredBy === undefined);
  const states = await statesOf(ports, managed);
  const findings = managed.map(async (wanted) => {
    const { name } = wanted;
    const { Type, UnitFileState } = states?.get(name) ?? {};
    const message = `${name} is enabled: systemd starts it whenever this host boots, regardless of where the service runs`;
    const enabled: Complaint | false = UnitFileState === 'enabled' && {
      code: 'unit-enabled',
      message,
      ...systemctl(['disable', name]),
    };
    const members =
      states &&
      mayBeUmbrella(name, Type) &&
      umbrellaMembers((await ask(ports, 'systemctl', umbrellaQuery(name))) ?? '');
    const umbrella =
      members && umbrellaProblem(name, members, (member) => managed.some((one) => one.name === member));
    return [enabled, umbrella].flatMap((complaint) => (complaint ? { wanted, ...complaint } : []));
  });
  return (await Promise.all(findings)).flat();
}

/** Reports an enabled unit that starts guests at boot. */
export function guestStarter(unit: string): Complaint {
  return {
    message: `${unit} is enabled: it starts and stops guests at boot and shutdown, which conflicts with Picket`,
    ...systemctl(['disable', unit], ', but without --now, which would stop the guests'),
  };
}

/** Lists the unit files directly, because systemctl takes seconds to do so on a busy host. */
async function knownUnits(ports: AskPorts): Promise<readonly string[]> {
  return [...(await listDirectories(ports, UNIT_DIRECTORIES)).values()].flat();
}
