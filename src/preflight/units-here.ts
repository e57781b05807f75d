/** Whether systemd of this host knows the wanted units, and leaves them to Picket. */
import type { AskPorts } from './ask-host.ts';
import { createGuess, listFolders } from './paths-here.ts';
import { systemctl, type UnitProperties, unitStates } from './unit-states.ts';
import type { Complaint, Finding, Wanted } from './wanted.ts';

type UnitWanted = Extract<Wanted, { kind: 'unit' }>;

const UNIT_FOLDERS = [
  '/etc/systemd/system',
  '/run/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
];

/** Findings about the wanted units. Never rejects. */
export async function unitFindings(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.filter((one): one is UnitWanted => one.kind === 'unit');
  const names = [...new Set(wanted.map(({ name }) => name))];
  if (names.length === 0) return [];
  const stateOf = await unitStates(ports, names);
  if (stateOf === undefined) return [];
  const isMissing = [...stateOf.values()].some(({ LoadState }) => LoadState === 'not-found');
  const known = isMissing ? await knownUnits(ports) : [];
  const guess = createGuess();
  return wanted.flatMap((one) => {
    const found = judge(one.name, stateOf.get(one.name) ?? {}, () => guess(one.name, known));
    return found === undefined ? [] : [{ wanted: one, ...found }];
  });
}

function judge(
  name: string,
  { LoadState, UnitFileState }: UnitProperties,
  guess: () => string | undefined,
): Complaint | undefined {
  if (LoadState === 'not-found') {
    const near = guess();
    const hint =
      near === undefined ? 'systemctl list-unit-files shows what it knows' : `did you mean "${near}"?`;
    return { message: `systemd of this host knows no ${name}`, hint };
  }
  if (LoadState === 'masked')
    return { message: `${name} is masked on this host: it can't be started`, ...systemctl(['unmask', name]) };
  if (LoadState === 'bad-setting' || LoadState === 'error')
    return {
      message: `systemd of this host can't read ${name}`,
      ...systemctl(['status', name], ' tells why'),
    };
  if (UnitFileState !== 'enabled') return undefined;
  const message = `${name} is enabled: systemd starts it at each boot of this host, wherever the service runs`;
  return { code: 'unit-enabled', message, ...systemctl(['disable', name]) };
}

/** Reports an enabled unit that starts guests at boot. */
export function guestStarter(unit: string): Complaint {
  return {
    message: `${unit} is enabled: it starts and stops guests at boot and shutdown, which is for Picket to do`,
    ...systemctl(['disable', unit], ', without --now: that would stop the guests'),
  };
}

/** Names of units with a file: systemctl needs seconds to list them on a busy host. */
async function knownUnits(ports: AskPorts): Promise<readonly string[]> {
  return [...(await listFolders(ports, UNIT_FOLDERS)).values()].flat();
}
