/** Checks that the required systemd units exist on this host, are not enabled, and can be monitored. */
import { mayBeUmbrella, umbrellaMembers, umbrellaProblem, umbrellaQuery } from '#src/agents/umbrella-unit.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { createGuess, listDirectories } from './paths.ts';
import type { Complaint, Requirement, UnmetRequirement } from './requirements.ts';
import { systemctl, type UnitProperties, unitStates } from './unit-states.ts';

type UnitRequirement = Extract<Requirement, { kind: 'unit' }>;

const UNIT_DIRECTORIES = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];

/** Never rejects. */
export async function unitFindings(
  ports: AskPorts,
  all: readonly Requirement[],
): Promise<readonly UnmetRequirement[]> {
  const wanted = all.filter((one): one is UnitRequirement => one.kind === 'unit');
  const names = [...new Set(wanted.map(({ name }) => name))];
  if (names.length === 0) return [];
  const stateOf = await unitStates(ports, names);
  if (stateOf === undefined) return [];
  const isMissing = [...stateOf.values()].some(({ LoadState }) => LoadState === 'not-found');
  const known = isMissing ? await knownUnits(ports) : [];
  const guess = createGuess();
  const findings = wanted.map(async (one) => {
    const state = stateOf.get(one.name) ?? {};
    const found = judge(one.name, state, () => guess(one.name, known));
    const umbrella = await judgeUmbrella(ports, one.name, state, names);
    return [found, umbrella].flatMap((complaint) => (complaint ? [{ wanted: one, ...complaint }] : []));
  });
  return (await Promise.all(findings)).flat();
}

async function judgeUmbrella(
  ports: AskPorts,
  name: string,
  { Type }: UnitProperties,
  managed: readonly string[],
): Promise<Complaint | undefined> {
  if (!mayBeUmbrella(name, Type)) return undefined;
  const members = umbrellaMembers((await ask(ports, 'systemctl', umbrellaQuery(name))) ?? '');
  const problem = members && umbrellaProblem(name, members, (member) => managed.includes(member));
  return problem && { ...problem, canRun: true };
}

function judge(
  name: string,
  { LoadState, UnitFileState }: UnitProperties,
  guess: () => string | undefined,
): Complaint | undefined {
  if (LoadState === 'not-found') {
    const near = guess();
    const hint =
      near === undefined
        ? 'list the available units with systemctl list-unit-files'
        : `did you mean "${near}"?`;
    return { message: `unit ${name} does not exist on this host`, hint };
  }
  if (LoadState === 'masked')
    return {
      message: `${name} is masked on this host and cannot be started`,
      ...systemctl(['unmask', name]),
    };
  if (LoadState === 'bad-setting' || LoadState === 'error')
    return {
      message: `systemd cannot load ${name} on this host`,
      ...systemctl(['status', name], ' shows the cause'),
    };
  if (UnitFileState !== 'enabled') return undefined;
  const message = `${name} is enabled: systemd starts it whenever this host boots, regardless of where the service runs`;
  return { code: 'unit-enabled', message, ...systemctl(['disable', name]) };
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
